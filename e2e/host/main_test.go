// Package host tests each kind on a booted host, except packages and commands. It also tests the harness of those hosts.
package host

import (
	"testing"

	"golem/e2e/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
