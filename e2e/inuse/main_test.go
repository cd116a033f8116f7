// Package inuse tests golem on a host that people already use, and judges it by that host's own probe.
package inuse

import (
	"testing"

	"golem/e2e/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
