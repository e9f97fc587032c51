// Package hooks tests the real clients with hooks that print commands, copy them, or change their errors.
package hooks
