// Package inuse tests golem on a host that people already use, and judges it by that host's own probe.
//
// outages_table_test.go lists ways to break that host: for each, golem must exit with an error or name the harm in its plan.
// A row with missed is a known exception. make test-hosts tries the first two rows, and the soak all.
package inuse

import (
	"testing"

	"golem/e2e/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
