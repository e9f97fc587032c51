package guides

import (
	"testing"

	"github.com/redlatch/redlatch/integration/internal/suite"
)

func TestMain(m *testing.M) { suite.Main(m, nil) }
