package redsync

import (
	"testing"

	"github.com/redlatch/redlatch/integration/internal/suite"
)

func TestMain(m *testing.M) {
	suite.Main(m, suite.Roles{
		"contender": func(args []string) error { return contend(args[0], args[1], args[2:]) },
		"brief":     func(args []string) error { return lockAndExit(args[0], args[1]) },
	})
}
