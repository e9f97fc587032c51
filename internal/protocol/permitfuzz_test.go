package protocol

import (
	"reflect"
	"strconv"
	"strings"
	"testing"
)

// replyOfWords builds a reply from words: a number, "nil", "list", or any other text.
func replyOfWords(text string) []any {
	var list []any
	for word := range strings.FieldsSeq(text) {
		n, err := strconv.ParseInt(word, 10, 64)
		switch {
		case err == nil:
			list = append(list, n)
		case word == "nil":
			list = append(list, nil)
		case word == "list":
			list = append(list, []any{int64(1)})
		default:
			list = append(list, word)
		}
	}
	return list
}

// In a reply, headMark stands in place of a permit before the value of the first client in the queue.
const headMark int64 = -1

// cutHead returns a valid reply without its pairs with headMark, and the value of the last such pair.
func cutHead(list []any) (rest []any, head string) {
	rest = append(rest, list[:4]...)
	for i := 4; i < len(list); i += 2 {
		if list[i] == headMark {
			head = list[i+1].(string)
		} else {
			rest = append(rest, list[i], list[i+1])
		}
	}
	return rest, head
}

// permitAnswer accepts exactly the replies that have the documented form, and reports what they contain.
func FuzzPermitAnswer(f *testing.F) {
	for _, seed := range []string{
		"", "1", "1 0 0 1", "0 2 301 0 7 a 1023 b", "0 0 9223372036854775807 1", "0 0 0 1 7", "0 0 0 1 a 7", "0 0 0 1 7 7",
		"-1 0 0 1", "0 0 -1 1", "0 0 0 1 -7 a", "nil 0 0 1", "0 list 0 1", "0 0 0 1 7 nil", "0 0 0 1 -1 h 7 a",
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		list := replyOfWords(text)
		valid := len(list) >= 4 && len(list)%2 == 0
		for i, element := range list {
			if _, err := permitAnswer(element); err == nil {
				t.Errorf("got no error for the reply %v", element)
			}
			n, isNumber := element.(int64)
			_, isText := element.(string)
			if i > 4 && i%2 == 1 {
				valid = valid && isText
			} else {
				valid = valid && isNumber && (n >= 0 || i >= 4 && n == headMark)
			}
		}
		a, err := permitAnswer(list)
		if (err == nil) != valid || err != nil && a != (Answer{}) {
			t.Fatalf("%v: got %+v, %v", list, a, err)
		}
		if !valid {
			return
		}
		p := a.Permits
		got := []any{int64(p.Place), int64(p.Free), list[2], list[3]}
		for _, o := range p.Offers {
			got = append(got, int64(o.Permit), o.Value)
		}
		want, head := cutHead(list)
		if !reflect.DeepEqual(got, want) || p.Head != head || a.State != Yes || a.NotSubscribed != (list[3] == int64(0)) ||
			p.Next.Milliseconds() != min(list[2].(int64), maxMilliseconds) {
			t.Errorf("%v: got %+v, %+v", list, a, *p)
		}
	})
}

// ParseOffer reads each offer back, and finds no offer in other messages.
func FuzzParseOffer(f *testing.F) {
	for _, seed := range []string{"", "7 a", "permit", "permit 7", "permit 7 a b", "permit -1 a", "permit x a", "permit 99999999999999999999 a"} {
		f.Add(uint16(7), seed)
	}
	f.Fuzz(func(t *testing.T, permit uint16, text string) {
		want := Offer{int(permit), text}
		if got, ok := ParseOffer(want.Message()); !ok || got != want {
			t.Errorf("got %+v, %v, want %+v", got, ok, want)
		}
		got, ok := ParseOffer(text)
		if !ok {
			return
		}
		words := append(strings.SplitN(text, " ", 3), "", "")
		if n, err := strconv.Atoi(words[1]); words[0] != "permit" || err != nil || n < 0 || got != (Offer{n, words[2]}) {
			t.Errorf("%q: got %+v", text, got)
		}
	})
}
