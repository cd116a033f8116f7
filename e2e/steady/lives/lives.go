// Package lives is the law that an undo takes nothing that is in use. A life draws three things independently: how a thing came, what
// others did with it, and how it goes. The same lives run on a host in memory and on a booted one.
//
// The thing is the package alder. It has /usr/bin/alder, the generated /etc/alder/key, the account alder, /var/lib/alder, and an
// entry in /etc/base/menu, which a tool writes. Its purge deletes the key and the directory. birch 2 depends on alder, and birch 1 does
// not. cedar has an entry in the menu, too.
//
// A life's name replays it:
//
//	GOLEM_LIFE=apt,destroy,cron,move go test ./reconcilers/kinds/apt -run TakesNothingThatIsInUse
package lives

import (
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"golem/e2e/steady"
)

// A Host has these packages in its archive, and none of them installed.
type Host interface {
	// Sh runs a script in the host's root.
	Sh(script string) error
	// Install installs a package by hand.
	Install(name string)
	// Backups lists the paths of golem's backups.
	Backups() string
	// SetProbe sets the script that the program "probe" runs in the host's root.
	SetProbe(script string)
	// Golem runs a command for a scroll, and returns the plan. text is the scroll of an apply. Golem ends the test if the run leaves the
	// host worse, or does not end as fails says.
	Golem(command, scroll, text string, fails bool) (plan string)
}

// A Life is how the thing came, how it goes, and its uses, as in "apt,destroy,cron,move". After the uses, "timer" applies the scroll
// once more, and "back" rolls the removal back.
type Life []string

var (
	comings = []string{"apt", "dependency", "upgrade", "glyph", "try"}
	goings  = []string{"removal", "destroy", "rollback", "failed-removal", "failed-arrival"}
)

func draw(r *rand.Rand, booted bool) Life {
	possible := comings
	if !booted {
		possible = comings[:len(comings)-1] // a try needs the real apt
	}
	l := Life{possible[r.IntN(len(possible))], goings[r.IntN(len(goings))]}
	// A life has few uses, because one that keeps the thing hides a fault about another.
	picked := r.Perm(len(uses))[:1+r.IntN(3)]
	for i, u := range uses {
		isPossible := booted || !u.booted
		if slices.Contains(picked, i) && isPossible {
			l = append(l, u.name)
		}
	}
	for _, word := range []string{"timer", "back"} {
		if r.IntN(2) == 0 {
			l = append(l, word)
		}
	}
	return l
}

// Run tries the drawn lives with some numbers, and the chosen ones. GOLEM_LIFE has other lives in their place, separated by blanks.
func Run(t *testing.T, numbers []int, chosen []string, booted bool, newHost func(*testing.T) Host) {
	all := slices.Clone(chosen)
	for _, n := range numbers {
		all = append(all, strings.Join(draw(steady.Rand(t, uint64(n)), booted), ","))
	}
	if given := os.Getenv("GOLEM_LIFE"); given != "" {
		all = strings.Fields(given)
	}
	for _, name := range all {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := &living{Host: newHost(t), t: t, life: strings.Split(name, ","), prelude: prelude + "ON() { :; }\n"}
			if booted {
				l.prelude = prelude + `ON() { "$@"; }` + "\n"
			}
			l.live()
		})
	}
}

// A living is one life on its host.
type living struct {
	Host
	t          *testing.T
	life       Life
	came, goes string
	uses       []use
	prelude    string
}

const (
	// base is in the scroll before the thing comes and after it has gone.
	base = `policy {
  retry { max_attempts = 1 }
}
file "/etc/site" { content = "site" }
check "command" { run = ["probe"] }
`
	failing = `file "/etc/fails" { content = "" }` + "\n"
	// TryLine is what golem try runs.
	TryLine = "apt-get -qy install alder"
)

var declarations = map[string]string{
	"apt":        `apt "alder" {}`,
	"dependency": `apt "birch" {}`,
	"glyph":      `user "alder" { system = true }` + "\n" + `directory "/var/lib/alder" { owner = "alder" }`,
	"try":        "command \"alder\" {\n  run = [\"sh\", \"-c\", \"" + TryLine + "\"]\n  capture = true\n}",
}

func (l *living) live() {
	l.came, l.goes = l.life[0], l.life[1]
	if l.came == "upgrade" && l.goes != "failed-arrival" {
		l.goes = "rollback --upgrade" // it has no other way
	}
	l.uses = slices.DeleteFunc(slices.Clone(uses), func(u use) bool { return !slices.Contains(l.life[2:], u.name) })
	l.SetProbe("! test -e etc/fails")
	l.Golem("apply", "web", base, false)
	switch l.came {
	case "upgrade":
		l.Install("birch=1")
	case "glyph":
		l.must("put usr/bin/alder '#!/bin/sh'; chmod +x usr/bin/alder; put etc/alder/key key")
	}
	if l.goes == "failed-arrival" {
		l.failToArrive()
		return
	}
	scroll := l.arrive(false)
	for _, u := range l.uses {
		l.use(u)
	}
	l.allWork("before the undo")
	if slices.Contains(l.life, "timer") && scroll == "web" {
		l.Golem("apply", scroll, base+declarations[l.came], false)
		l.allWork("after another apply")
	}
	l.leave(scroll)
}

func (l *living) must(script string) {
	l.t.Helper()
	if err := l.Sh(l.prelude + script); err != nil {
		l.t.Fatalf("%s: %v", script, err)
	}
}

// arrive brings the thing, and returns the name of its scroll.
func (l *living) arrive(fails bool) string {
	switch {
	case l.came == "upgrade":
		l.Golem("upgrade", "", "", fails)
	case l.came == "try" && l.goes == "destroy": // the other ways need a scroll, with the glyph that a try makes
		l.Golem("try", "tried", "", fails)
		return "tried"
	default:
		l.Golem("apply", "web", base+declarations[l.came], fails)
	}
	return "web"
}

func (l *living) use(u use) {
	switch u.name {
	case anotherScroll:
		l.Golem("apply", "other", `directory "/srv/other" { owner = "alder" }`, false)
	case toolAgain:
		l.Install("cedar")
	default:
		l.must(u.do)
	}
}

// failToArrive has the uses happen during the run that brings the thing, before its check fails. That rollback has no plan, and takes
// the program, and an account that is used only by its name. Data and rights have to be safe all the same.
func (l *living) failToArrive() {
	l.uses = slices.DeleteFunc(l.uses, func(u use) bool { return u.needs < number || u.do == "" })
	const isClosed = "grep -qs '^alder:.*:1:$' etc/shadow"
	script := l.prelude + hasUser + " && ! " + isClosed + " && " + hasProgram + " || exit 0\n! test -e srv/used || exit 1\nput srv/used ''\n"
	for _, u := range l.uses {
		script += u.do + "\n"
	}
	l.SetProbe(script + "false")
	l.arrive(true)
	backups := l.Backups()
	l.t.Log("the backups:\n" + backups)
	l.must("test -e srv/used")
	for _, u := range l.uses {
		// The directory came in that very run, so it may go to the backups.
		if u.needs == data && strings.Contains(backups, "/var/lib/alder") {
			l.must(u.elsewhere)
		} else {
			l.must(u.works)
		}
	}
	l.unusedIsGone()
}

func (l *living) leave(scroll string) {
	var plan string
	switch l.goes {
	case "failed-removal":
		l.Golem("apply", scroll, base+failing, true)
		l.isBack("after the failed removal")
		return
	case "removal":
		plan = l.Golem("apply", scroll, base, false)
	default:
		plan = l.Golem(l.goes, scroll, "", false)
	}
	plan = strings.Join(strings.Fields(plan), " ")
	for _, u := range l.uses {
		// Only a package that somebody asked for may go while it is in use. A dependency, an account and data stay.
		mayBreak := u.needs == program && (l.came == "apt" || l.came == "try")
		if err := l.Sh(l.prelude + u.works); err != nil && !(mayBreak && strings.Contains(plan, u.who)) {
			l.t.Errorf("the undo broke the use %q: %v", u.name, err)
		}
	}
	l.unusedIsGone()
	if slices.Contains(l.life, "back") && (l.goes == "removal" || l.goes == "destroy") {
		l.Golem("rollback", scroll, "", false)
		l.isBack("after the rollback")
	}
}

func (l *living) allWork(when string) {
	for _, u := range l.uses {
		if err := l.Sh(l.prelude + u.works); err != nil {
			l.t.Fatalf("%s, the use %q is broken: %v", when, u.name, err)
		}
	}
}

func (l *living) isBack(when string) {
	l.must(hasProgram + "; " + hasUser)
	l.allWork(when)
}

// unusedIsGone wants what the twin lacks and nobody uses to be gone. Otherwise an undo that does nothing would keep the law.
func (l *living) unusedIsGone() {
	if slices.ContainsFunc(l.uses, func(u use) bool { return u.needs == program }) {
		return
	}
	if l.came != "glyph" {
		l.must("! " + hasProgram)
	}
	if !slices.ContainsFunc(l.uses, func(u use) bool { return u.name != toolAgain }) {
		l.must(`test -z "$U$G"; ! test -e var/lib/alder`)
	}
}
