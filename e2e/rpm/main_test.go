// Package rpm tests golem on a host that dnf and rpm manage.
package rpm

import (
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestMain(m *testing.M) { harness.Main(m) }

// hurried keeps golem from watching each unit for three seconds, and from retrying.
const hurried = "policy {\n  stays_up = \"0s\"\n  retry { max_attempts = 1 }\n}\n"

// step tests one rule on a host that the rules share. The next step finds no journal.
func step(m *machine.Machine, name string, test func(t *testing.T, m *machine.Machine)) {
	m.T.(*testing.T).Run(name, func(t *testing.T) {
		own := *m
		own.T = t
		test(t, &own)
	})
	m.Sh("rm -rf /var/lib/golem")
}

// said returns all output of a golem that ends with the given code.
func said(m *machine.Machine, code int, args ...string) string {
	m.T.Helper()
	a := m.Golem(code, args...)
	return a.Stdout + a.Stderr
}
