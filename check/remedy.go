package check

import "github.com/redlatch/redlatch/pool"

// remedy returns the remedy for an error reply, as the end of a sentence: "; use its master". It returns "" if no
// remedy is known. The second result has the same meaning as in [pool.Remedy].
func remedy(refusal string) (text string, permanent bool) {
	text, permanent = pool.Remedy(&pool.ServerError{Message: refusal})
	if text != "" {
		text = "; " + text
	}
	return text, permanent
}
