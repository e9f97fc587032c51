package faults

import (
	"testing"

	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/soak"
)

func TestMain(m *testing.M) {
	suite.Main(m, suite.Roles{
		"soaker": soak.Client,
		"fenced": func(args []string) error { return runFencedClient(args[0], args[1:]) },
	})
}
