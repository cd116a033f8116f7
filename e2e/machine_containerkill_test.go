package e2e

import (
	"fmt"
	"slices"

	"golem/e2e/steady"
)

// containersSurviveEveryKill kills golem and podman, in a soak, in every way at every call of an apply, of a change that makes a
// new container and a new network, and of a destroy. Recovery leaves the host as it was or as it is to be, and the next run
// settles. Every other run has a few kills beside the other rules, and every one over fake engines.
func containersSurviveEveryKill(m *machine) {
	m.t.Helper()
	if !steady.Soaking {
		m.t.Skip("it takes minutes: GOLEM_SOAK=1 runs it")
	}
	scroll := func(subnet, word string) string {
		return fmt.Sprintf("network \"lan\" {\n  subnet = %q\n}\ncontainer \"web\" {\n  image    = %q\n  networks = [\"lan\"]\n  env      = { WORD = %q }\n}\n", subnet, podImage, word)
	}
	hosts := map[string][]string{} // as each scroll leaves it
	settle := func(when, scroll string) {
		m.declare(scroll)
		m.apply()
		now := timeless(m.print())
		if was := hosts[scroll]; was != nil && !slices.Equal(was, now) {
			m.t.Fatalf("%s, and after the next apply:\n%s", when, difference(was, now))
		}
		hosts[scroll] = now
	}
	one, two := scroll("10.77.0.0/24", "one"), scroll("10.78.0.0/24", "two")
	for _, scroll := range []string{one, two, ""} {
		settle("at first", scroll)
	}
	for _, act := range []struct{ from, to string }{{"", one}, {one, two}, {two, ""}} {
		for _, how := range []string{killedAtStart, killedAtEnd, killedUnder, killedMidway} {
			for n := 1; ; n++ {
				settle("before a kill", act.from)
				m.declare(act.to)
				struck := saboteur{m}.at(n, how, func() { m.run("golem", "apply", "--auto-approve", site) })
				if struck == "" {
					break
				}
				at := fmt.Sprintf("%s at call %d (%s)", how, n, struck)
				m.t.Log(at)
				if how == killedMidway { // podman may have died between creating a temporary file and deleting it
					m.sh("find /var/tmp -maxdepth 1 -type f -empty -regex '.*/[0-9]+' -delete")
				}
				m.golem(0, "recover")
				// One that takes all away may have settled its leaf and died in the last wave: then it is between.
				if now := timeless(m.print()); act.to != "" && !slices.Equal(now, hosts[act.from]) && !slices.Equal(now, hosts[act.to]) {
					m.t.Fatalf("%s: neither as before nor as after. To before:\n%sTo after:\n%s", at, difference(hosts[act.from], now), difference(hosts[act.to], now))
				}
				settle(at, act.to)
			}
		}
	}
}
