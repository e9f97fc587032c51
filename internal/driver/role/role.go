// Package role lets package protocol tell the drivers what each of its scripts does to a lock.
package role

// A Role tells whether it matters that a command is sent twice, or late.
type Role uint8

const (
	Unknown    Role = iota // the command might do anything, so a driver passes it on unchanged
	Repeatable             // a repetition of the command does no harm
	Acquires               // a repetition finds the key of the first attempt, and a late attempt sets the key again
	Releases               // a repetition finds no key
)

// scripts contains the declared roles, by hash and by text. It is read-only once package protocol is initialized.
var scripts = make(map[string]Role)

// Declare records the role of a script. Call it only during the initialization of a package.
func Declare(r Role, hash, text string) {
	scripts[hash] = r
	scripts[text] = r
}

// OfScript returns the declared role of a script, or Unknown.
func OfScript(hashOrText string) Role { return scripts[hashOrText] }
