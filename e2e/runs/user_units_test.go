package runs

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/internal/samples"
	"golem/e2e/steady"
)

// TestUnitsOfUsersKeepTheLaws holds linger and users' units to the laws of all kinds. They need a host with logind, which the
// other laws' hosts lack. una lingers, and her unit busy runs.
func TestUnitsOfUsersKeepTheLaws(t *testing.T) {
	t.Parallel()
	m := machine.BootServers(t)
	// A shard of the soak applies about a hundred times, and each apply would watch two units for three seconds.
	m.Write("/etc/golem/golem.hcl", "policy {\n retry { max_attempts = 1 }\n stays_up = \"1ms\"\n}\n")
	for _, name := range []string{"busy", "idle"} {
		m.Write("/etc/systemd/user/"+name+".service", samples.Sleeps+"[Install]\nWantedBy=default.target\n")
	}
	m.Sh(samples.WithLogind + "useradd -m una; touch /var/lib/systemd/linger/una; systemctl start user@$(id -u una)")
	m.Sh(startsBusy)
	m.Rules(
		machine.Rule{Name: "TheLastScrollAloneCounts", Test: testTheLastScrollOfUsersUnitsAloneCounts},
		machine.Rule{Name: "ALeafThatFailsIsWhatItWas", Test: testALeafOfUsersUnitsThatFailsIsWhatItWas},
		machine.Rule{Name: "EveryKillIsSurvived", Test: testUsersUnitsSurviveEveryKill},
	)
}

const startsBusy = "runuser -u una -- env XDG_RUNTIME_DIR=/run/user/$(id -u una) systemctl --user start busy"

// unitsOfUsers are the glyphs of a new user who lingers, and of una's units, in version 1 or 2. Each needs only earlier ones.
func unitsOfUsers(version int) []string {
	return []string{
		"user \"neo\" {\n uid = 1500\n linger = true\n}",
		fmt.Sprintf("file \"/home/neo/.config/systemd/user/w.service\" {\n owner = \"neo\"\n"+
			" content = \"[Service]\\nExecStart=/bin/sleep %d000\\n[Install]\\nWantedBy=default.target\\n\"\n}", version),
		fmt.Sprintf("service \"w\" {\n user = \"neo\"\n state = \"running\"\n enabled = %v\n restart_on = [\"file:/home/neo/**\"]\n}", version == 1),
		fmt.Sprintf("service \"idle\" {\n user = \"una\"\n state = %q\n masked = %v\n}", []string{"running", "stopped"}[version-1], version == 2),
	}
}

func oneLeaf(glyphs ...string) (scroll string) {
	for _, g := range glyphs {
		scroll += g + "\n"
	}
	return scroll
}

func testTheLastScrollOfUsersUnitsAloneCounts(t *testing.T, m *machine.Machine) {
	r, found := steady.Rand(t, 1), m.Print()
	settle := func(scroll string) []string {
		m.Declare(scroll)
		m.Apply()
		m.Settled()
		return machine.WithoutTimes(m.Print())
	}
	for range steady.Tries(1, 4) {
		last, other := oneLeaf(unitsOfUsers(1+r.IntN(2))...), oneLeaf(unitsOfUsers(1 + r.IntN(2))[:1+r.IntN(4)]...)
		alone := settle(last)
		settle(other)
		if diff := harness.Difference(alone, settle(last)); diff != "" {
			t.Errorf("the host after several scrolls (is) is not the host after the last alone (was):\n%s\nof\n%s\nafter\n%s", diff, last, other)
		}
		m.Destroy()
		m.Same("after destroy of\n"+last, found)
	}
}

// The leaf fails after each of its glyphs. The last one ends una's linger, and takes the place of her running unit.
func testALeafOfUsersUnitsThatFailsIsWhatItWas(t *testing.T, m *machine.Machine) {
	found := withoutLingerTimes(m.Print())
	units := unitsOfUsers(1)
	leaves := []string{oneLeaf(units[:len(units)-1]...) + "user \"una\" { linger = false }\n"}
	for n := len(units); n > 0; n-- {
		leaves = append(leaves, oneLeaf(units[:n]...))
	}
	for _, i := range steady.First(t, len(leaves), 1) {
		scroll := leaves[i] + "command \"fails\" {\n run = [\"false\"]\n undo = [\"true\"]\n}\n"
		m.Declare(scroll)
		harness.Says(t, m.ApplyFails(3), "its changes were undone")
		if diff := harness.Difference(found, withoutLingerTimes(m.Print())); diff != "" {
			t.Errorf("the host is not as it was:\n%s\nafter the failure of\n%s", diff, scroll)
		}
	}
}

// withoutLingerTimes leaves out when logind created the file of a linger. It does so anew for an undo.
func withoutLingerTimes(lines []string) []string {
	for i, line := range lines {
		if strings.HasPrefix(line, `"/var/lib/systemd/linger/`) {
			lines[i] = machine.Timed.ReplaceAllString(line, "")
		}
	}
	return lines
}

// Each user has a walk of its own, because a walk costs the square of its calls.
func testUsersUnitsSurviveEveryKill(t *testing.T, m *machine.Machine) {
	s := machine.NewSaboteur(m, "systemctl", "loginctl", "useradd", "userdel")
	glyphs := unitsOfUsers(1)
	ofNeo, ofUna := oneLeaf(glyphs[:3]...), oneLeaf(glyphs[3:]...)
	for _, i := range steady.Outer(t, len(machine.Walks), 1) {
		s.Walk(machine.Walks[i], ofNeo)
		if steady.Soak.Runs() {
			s.Walk(machine.Walks[i], ofUna)
		}
	}
}
