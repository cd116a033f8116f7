package packages

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestThePlanSaysThatSudoRefusesToGo(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	const warning = "sudo refuses its removal"
	m.Declare("policy {\n retry { max_attempts = 1 }\n}\n" + `apt "sudo" {}`)
	saysNot(t, m.Apply().Stdout, warning)
	if plan := m.Plan("--destroy"); strings.Count(plan, warning) != 1 {
		t.Errorf("the plan does not warn once:\n%s", plan)
	}
	harness.Says(t, m.Golem(3, machine.DestroySite...).Stdout, warning)
	m.Must("usermod", "--password", "$y$known-to-nobody", "root")
	saysNot(t, m.Destroy().Stdout, warning)
	m.Has("sudo-")
}
