package images

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestWithNothingSetAMistakeInAnImageFailsTheFirstApplyUntilItIsCorrected(t *testing.T) {
	t.Parallel()
	scroll := readmesScroll(t)
	for _, mistake := range []struct{ name, right, wrong, said string }{
		{"a typo", "listen", "lisen", `unknown directive "lisen"`},
		{"a wrong root", "root /srv/www;", "root /srv/ww;", "404"},
	} {
		t.Run(mistake.name, func(t *testing.T) {
			m := inChroot(t, "", func(m *machine.Machine) {
				m.Write(machine.Site+"/main.hcl", strings.Replace(scroll, mistake.right, mistake.wrong, 1))
			})
			m.LeaveChrootDegraded()
			first := m.Run("sh", "-ec", guide(t, "boot"))
			if first.Code != 3 {
				t.Errorf("the first apply exits %d, want 3:\n%s%s", first.Code, first.Stdout, first.Stderr)
			}
			harness.Says(t, first.Stdout, mistake.said)
			m.Golem(3, "status")

			m.Write(machine.Site+"/main.hcl", scroll)
			m.Sh(guide(t, "boot"))
			harness.SaysAll(t, m.Page(8080), "200 OK", "Hello from")
			m.Golem(0, "status")
		})
	}
}
