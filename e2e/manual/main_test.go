// Package manual holds the docs, the help, the examples and golem's Debian package to what golem does.
package manual

import (
	"testing"

	"golem/e2e/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
