package goredis

import (
	"context"
	"errors"
	"slices"
	"testing"
)

// A slotTable is a cluster client whose servers are strings. The master "a" has all slots but one.
type slotTable struct {
	masters []string
	slot    int
	owner   string // of that slot; empty if the owner has failed
}

func (s slotTable) ForEachMaster(ctx context.Context, visit func(context.Context, string) error) error {
	for _, master := range s.masters {
		visit(ctx, master)
	}
	return nil
}

func (s slotTable) MasterForKey(_ context.Context, key string) (string, error) {
	switch {
	case slotOf(key) != s.slot:
		return "a", nil
	case s.owner == "":
		return "", errors.New("the master has failed")
	}
	return s.owner, nil
}

// slotOf returns the slot of a key without a hash tag.
func slotOf(key string) int {
	var crc uint16
	for _, b := range []byte(key) {
		crc ^= uint16(b) << 8
		for range 8 {
			crc = crc<<1 ^ crc>>15*0x1021
		}
	}
	return int(crc) % clusterSlots
}

func TestSlotOwners(t *testing.T) {
	if got := slotOf("123456789"); got != 0x31c3 {
		t.Fatalf("got the slot %#x, want the check value of CRC16/XMODEM", got)
	}
	all := []string{"a", "b", "dead"}
	for _, test := range []struct {
		name, owner string
		want        []string
	}{
		{"a master with one slot", "b", []string{"a", "b"}},
		{"all slots on one master", "a", []string{"a"}},
		{"a failed master with one slot", "", all},
		{"a master that was promoted meanwhile", "new", all},
	} {
		for slot := 0; slot < clusterSlots; slot += 5461 {
			got, err := SlotOwners(t.Context(), slotTable{all, slot, test.owner})
			slices.Sort(got)
			if err != nil || !slices.Equal(got, test.want) {
				t.Errorf("%s, slot %d: got %q, %v, want %q", test.name, slot, got, err, test.want)
			}
		}
	}
}
