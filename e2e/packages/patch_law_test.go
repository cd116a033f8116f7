package packages

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// A patchDay is a drawn upgrade, with what happens on the host before it is taken back.
type patchDay struct {
	old, next []toy // installed, and their new versions; the last new one comes as a dependency
	later     []toy // installed after the upgrade
	base      bool  // the package with the tools is upgraded, too
	reboots   bool
}

func drawPatchDay(r *rand.Rand) patchDay {
	some := func(of []string, share int) []string {
		return slices.DeleteFunc(slices.Clone(of), func(string) bool { return r.IntN(share) > 0 })
	}
	// A toy that diverts a file gives it back only at its removal, and the same holds for what it registers with a tool.
	all := slices.Sorted(maps.Keys(traits))
	droppable := []string{"conffile", "trigger", "line", "state"}
	day := patchDay{base: r.IntN(2) == 0, reboots: r.IntN(2) == 0}
	for _, name := range toyNames[:2] {
		old := toy{name: name, traits: some(all, 3)}
		dropped := some(droppable, 3)
		next := slices.DeleteFunc(slices.Clone(old.traits), func(trait string) bool { return slices.Contains(dropped, trait) })
		next = slices.Compact(slices.Sorted(slices.Values(slices.Concat(next, some(all, 3)))))
		day.old, day.next = append(day.old, old), append(day.next, toy{name: name, traits: next})
	}
	day.next[0].depends = toyNames[2]
	day.next = append(day.next, toy{name: toyNames[2], traits: some(all, 2)})
	if r.IntN(3) > 0 {
		day.later = []toy{{name: toyNames[3], traits: some(all, 2)}}
	}
	return day
}

// TestAnUpgradeAndItsWayBackEndAtTheTwin: two hosts get the same life, and golem upgrades one of them in between. After the way back
// they are equal, with the data that was written meanwhile. No archive has the old versions by then.
func TestAnUpgradeAndItsWayBackEndAtTheTwin(t *testing.T) {
	t.Parallel()
	for _, i := range steady.First(t, 40, steady.Tries(1, 4)) {
		day := drawPatchDay(steady.Rand(t, uint64(i)))
		t.Run(fmt.Sprint("day ", i+1), func(t *testing.T) {
			t.Parallel()
			t.Logf("%+v", day)
			m, twin := day.prepare(t), day.prepare(t)
			said := patch(m, 0)
			works(m, "after the upgrade")
			day.use(m)
			day.use(twin)
			said += unpatch(m, 0)
			works(m, "after the way back")
			isTwin(m, twin, said)
		})
	}
}

// prepare boots a host with the old versions, whose archive has only the new ones.
func (day patchDay) prepare(t *testing.T) *machine.Machine {
	m := bootForToys(t, toyNames...)
	for _, y := range day.old {
		m.Repo(y.version(1))
		byHand(m, "install "+y.name)
		m.RepoDrop(y.name, "1")
	}
	for _, y := range slices.Concat(day.next, day.later) {
		m.Repo(y.version(2))
	}
	if day.base {
		m.Repo(basePackage(2, toyNames...))
		m.RepoDrop("base", "1")
	}
	return m
}

// use does on a host what happens after the upgrade.
func (day patchDay) use(m *machine.Machine) {
	for _, y := range day.old {
		m.Sh(fmt.Sprintf("mkdir -p /srv/%[1]s; echo row >/srv/%[1]s/rows", y.name))
		if slices.Contains(y.traits, "state") {
			m.Sh("echo row >>/var/lib/" + y.name + "/rows")
		}
	}
	m.Sh("useradd --uid 2001 bob; echo '192.0.2.9 by-hand' >>/etc/hosts")
	if day.reboots {
		m.Reboot()
	}
	for _, y := range day.later {
		byHand(m, "install "+y.name)
	}
}

// isTwin wants two hosts to be equal. said is golem's output, for the message.
func isTwin(m, twin *machine.Machine, said string) {
	m.T.Helper()
	has, want := facts(m), facts(twin)
	var faults []string
	for _, subject := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(slices.Collect(maps.Keys(has)), slices.Collect(maps.Keys(want)))))) {
		if has[subject] != want[subject] {
			faults = append(faults, fmt.Sprintf("%s\n  golem's host: %s\n  the twin:     %s", subject, has[subject], want[subject]))
		}
	}
	if len(faults) > 0 {
		m.T.Errorf("the hosts differ:\n%s\n\ngolem said:\n%s", strings.Join(faults, "\n"), said)
	}
}
