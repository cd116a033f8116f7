package formats

import (
	"flag"
	"os"
	"testing"

	"golem/e2e/steady"
)

// TestMain draws more in the property tests in a search.
func TestMain(m *testing.M) {
	flag.Parse()
	steady.Cases(100, 1000)
	os.Exit(m.Run())
}
