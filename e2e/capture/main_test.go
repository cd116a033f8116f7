// Package capture tests commands, captured commands and golem try on booted hosts.
package capture

import (
	"testing"

	"golem/e2e/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
