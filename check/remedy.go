package check

import "github.com/redlatch/redlatch/pool"

// remedy returns advice on how to fix a server's error, in a form that can be appended to a message: "; use its
// master". It returns "" if no remedy is known. The second result is true if retries fail until the cause is fixed: see
// [pool.Remedy].
func remedy(refusal string) (text string, permanent bool) {
	text, permanent = pool.Remedy(&pool.ServerError{Message: refusal})
	if text != "" {
		text = "; " + text
	}
	return text, permanent
}
