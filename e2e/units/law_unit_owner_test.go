package units

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// readerScript is the program of the units a and b. It logs each start and reload with the files that it reads. A file with
// the word "fails" is refused. With "dies" the program fails, and with "ends" it exits cleanly. Both happen before
// systemctl returns, so that no result depends on the machine's speed.
const readerScript = `#!/bin/sh
config=$(grep -rH . /etc/$1.d | sort | tr '\n' ' ')
[ $2 = post ] || echo "$2 $config" >>/run/$1.loads
case $2:$config in
*:*fails*) exit 1 ;;
post:*dies* | reload:*dies*) signal=KILL ;;
post:*ends* | reload:*ends*) signal=TERM ;;
*) exit 0 ;;
esac
kill -$signal $MAINPID
while [ -e /proc/$MAINPID ]; do sleep 0.02; done
`

var readers = []string{"a", "b"}

// bootReaders boots a host with the running units a and b, of which b requires a.
func bootReaders(t testing.TB) *machine.Machine {
	m := machine.Boot(t)
	m.Write("/usr/local/bin/reader", readerScript)
	for name, dependency := range map[string]string{"a": "", "b": "Requires=a.service\nAfter=a.service\n"} {
		m.Unit(name+".service", fmt.Sprintf("[Unit]\nStartLimitIntervalSec=0\n%s[Service]\nExecStartPre=reader %s start\n"+
			"ExecStart=sleep infinity\nExecStartPost=reader %[2]s post\nExecReload=reader %[2]s reload\n", dependency, name))
	}
	m.Sh("chmod +x /usr/local/bin/reader; mkdir /etc/a.d /etc/b.d; systemctl start a b")
	return m
}

// A readerLeaf has a file for one unit, and the trigger of the same or another unit. Either may be "".
type readerLeaf struct{ writes, declares, trigger string }

type readerScroll []readerLeaf

func drawReaderScroll(draw *rand.Rand) (s readerScroll) {
	from := func(all ...string) string { return all[draw.IntN(len(all))] }
	for range 3 + draw.IntN(2) {
		writes := from("a", "a", "b")
		s = append(s, readerLeaf{writes, from(writes, writes, "", "a"), from("reload_on", "restart_on")})
	}
	for _, unit := range readers {
		if !slices.ContainsFunc(s, func(l readerLeaf) bool { return l.declares == unit }) {
			s = slices.Insert(s, draw.IntN(len(s)+1), readerLeaf{"", unit, from("reload_on", "restart_on")})
		}
	}
	return s
}

// declare gives all files a version, except that of the leaf with the index sick, which gets the sickness.
func (s readerScroll) declare(m *machine.Machine, version string, sick int, sickness string) {
	text := "policy {\n  stays_up = \"1s\"\n  retry { max_attempts = 2 }\n}\n"
	for i, l := range s {
		content := version
		if i == sick {
			content = sickness
		}
		text += fmt.Sprintf("scroll \"w%d\" {\n", i)
		if l.writes != "" {
			text += fmt.Sprintf("  file \"/etc/%s.d/w%d\" { content = %q }\n", l.writes, i, content)
		}
		if l.declares != "" {
			text += fmt.Sprintf("  service %q { %s = [\"/etc/%[1]s.d\"] }\n", l.declares, l.trigger)
		}
		text += "}\n"
	}
	m.Declare(text)
}

type unitCount struct {
	Unit              string
	Restarts, Reloads int
}

// countedApply applies the scroll. It returns the actions that the services, the plan and the report count, and the outcomes.
func countedApply(m *machine.Machine, code int) (counted, planned, reported []unitCount, outcomes []string) {
	m.T.Helper()
	before := map[string]string{"a": m.Read("/run/a.loads"), "b": m.Read("/run/b.loads")}
	lines := strings.Split(strings.TrimSpace(m.Golem(code, "apply", "--auto-approve", "--json", machine.Site).Stdout), "\n")
	var report struct {
		Units     struct{ Restart, Reload []unitCount }
		UnitsDone []unitCount `json:"units_done"`
		Leaves    []struct{ Outcome string }
	}
	m.Check(json.Unmarshal([]byte(lines[len(lines)-1]), &report))
	sum := func(unit string, all []unitCount) unitCount {
		total := unitCount{Unit: unit}
		for _, c := range all {
			if c.Unit == unit+".service" {
				total.Restarts, total.Reloads = total.Restarts+c.Restarts, total.Reloads+c.Reloads
			}
		}
		return total
	}
	for _, unit := range readers {
		log := "\n" + strings.TrimPrefix(m.Read("/run/"+unit+".loads"), before[unit])
		counted = append(counted, unitCount{unit, strings.Count(log, "\nstart "), strings.Count(log, "\nreload ")})
		planned, reported = append(planned, sum(unit, slices.Concat(report.Units.Restart, report.Units.Reload))), append(reported, sum(unit, report.UnitsDone))
	}
	for _, leaf := range report.Leaves {
		outcomes = append(outcomes, leaf.Outcome)
	}
	return counted, planned, reported, outcomes
}

// wantInEffect fails unless both services run with the files on the disk.
func wantInEffect(m *machine.Machine, when string) {
	m.T.Helper()
	for _, unit := range readers {
		has := m.Sh("tail -n 1 /run/" + unit + ".loads | cut -d ' ' -f 2-")
		want := m.Sh("grep -rH . /etc/" + unit + ".d | sort | tr '\\n' ' '")
		if m.Active(unit) != "active" || strings.TrimSpace(has) != strings.TrimSpace(want) {
			m.T.Fatalf("%s, %s is %s with %q, and the disk has %q", when, unit, m.Active(unit), has, want)
		}
	}
}

func applyHealthy(m *machine.Machine, s readerScroll, version string) {
	m.T.Helper()
	s.declare(m, version, -1, "")
	if counted, planned, reported, _ := countedApply(m, 0); !slices.Equal(counted, planned) || !slices.Equal(counted, reported) {
		m.T.Fatalf("in version %s, the services count %v, the plan %v, and the report %v", version, counted, planned, reported)
	}
	wantInEffect(m, "after version "+version)
}

func TestLawAServiceHasOneOwnerOnABootedHost(t *testing.T) {
	t.Parallel()
	for n := range steady.Pick(steady.Soak, 1, 6) {
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			t.Parallel()
			m, draw := bootReaders(t), steady.Rand(t, uint64(n))
			s, sickness := drawReaderScroll(draw), []string{"fails", "dies", "ends"}[draw.IntN(3)]
			sick := draw.IntN(len(s))
			for s[sick].writes == "" {
				sick = draw.IntN(len(s))
			}
			t.Logf("%+v; w%d %s", s, sick, sickness)
			applyHealthy(m, s, "1")
			applyHealthy(m, s, "2")

			saboteur, calls := machine.NewSaboteur(m, "systemctl"), 0
			s.declare(m, "3", sick, sickness)
			saboteur.At(0, machine.KilledAtEnd, func() { failsOnlyTheSickLeaf(m, sick); calls = saboteur.Called() })
			for _, call := range steady.Some(t, calls, 2) {
				applyHealthy(m, s, fmt.Sprint("before-", call))
				s.declare(m, fmt.Sprint("killed-", call), sick, sickness)
				struck := saboteur.At(1+call, machine.KilledAtEnd, func() { m.Run("golem", "apply", "--auto-approve", machine.Site) })
				t.Logf("killed after %q\n%s", struck, m.Golem(0, "recover").Stdout)
				m.Is("a.service active", "b.service active")
			}
			applyHealthy(m, s, "4")
		})
	}
}

// failsOnlyTheSickLeaf applies a scroll with one sick leaf. Each leaf must end as it would alone.
func failsOnlyTheSickLeaf(m *machine.Machine, sick int) {
	m.T.Helper()
	counted, _, reported, outcomes := countedApply(m, 3)
	for i, outcome := range outcomes {
		if (outcome == "settled") == (i == sick) {
			m.T.Fatalf("the leaves are %v", outcomes)
		}
	}
	if !slices.Equal(counted, reported) {
		m.T.Fatalf("the services count %v, and the report %v", counted, reported)
	}
	m.Is("a.service active", "b.service active")
}
