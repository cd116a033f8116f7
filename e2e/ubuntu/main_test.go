// Package ubuntu tests golem with what an Ubuntu server does differently from Debian. Its hosts are a Debian 13 with those
// ways (GOLEM_SUITE=ubuntu-like), or Ubuntu itself.
package ubuntu

import (
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestMain(m *testing.M) { harness.Main(m) }

// boot boots a host with Ubuntu's ways, or skips the test.
func boot(t *testing.T) *machine.Machine {
	t.Helper()
	machine.NeedUbuntusWays(t)
	t.Parallel()
	return machine.Boot(t)
}

// hurried keeps golem from watching each unit for three seconds, and from retrying.
const hurried = "policy {\n  stays_up = \"0s\"\n  retry { max_attempts = 1 }\n}\n"
