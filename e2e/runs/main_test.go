// Package runs tests whole runs on booted hosts: failures, kills, confirmations, rollbacks, and the laws of all kinds.
package runs

import (
	"testing"

	"golem/e2e/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
