// Package checkpoint tests checkpoints and rollback --data on booted hosts, with real containers and database servers.
package checkpoint

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestMain(m *testing.M) { harness.Main(m) }

const (
	catalog = "/var/lib/golem/planroom.db.golem-checkpoints"
	// patient waits long enough for a crash on a busy machine.
	patient = "policy {\nstays_up = \"2s\"\nretry { max_attempts = 1 }\n}\n"
)

// rollBack runs golem rollback, wants an exit code, and returns all output.
func rollBack(m *machine.Machine, code int, flags ...string) string {
	m.T.Helper()
	a := m.Golem(code, append([]string{"rollback", "--auto-approve"}, flags...)...)
	m.T.Logf("rollback %s:\n%s%s", flags, a.Stdout, a.Stderr)
	return a.Stdout + a.Stderr
}

// A listed is a checkpoint in golem backups list.
type listed struct {
	ID       string
	Revision int
	Expires  bool
}

func checkpoints(m *machine.Machine) []listed {
	m.T.Helper()
	var list struct{ Checkpoints []listed }
	m.Check(json.Unmarshal([]byte(m.Golem(0, "backups", "list", "--json").Stdout), &list))
	return list.Checkpoints
}

// newest returns the revision of the newest checkpoint, for --data-from.
func newest(m *machine.Machine) string {
	m.T.Helper()
	all := checkpoints(m)
	return fmt.Sprint(all[len(all)-1].Revision)
}

// same wants two texts to have the same words.
func same(t testing.TB, what, got, want string) {
	t.Helper()
	if !slices.Equal(strings.Fields(got), strings.Fields(want)) {
		t.Fatalf("%s: got %q, want %q", what, got, want)
	}
}
