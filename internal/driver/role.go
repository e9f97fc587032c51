package driver

import "github.com/redlatch/redlatch/internal/driver/role"

// RoleOf returns the role of a command. It is Unknown unless the command is a SET NX, or a declared script with arguments.
func RoleOf(args []any) role.Role {
	if _, ok := SetNX(args); ok {
		return role.Acquires
	}
	keys, ok := Script(args)
	if !ok || len(args) == 3+keys {
		return role.Unknown
	}
	script, _ := args[1].(string)
	return role.OfScript(script)
}

// lockValue returns the value of the lock in a command that acquires it.
func lockValue(args []any) string {
	if keys, ok := Script(args); ok {
		return Text(args[3+keys])
	}
	return Text(args[2])
}
