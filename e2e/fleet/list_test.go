package fleet

import (
	"os"
	"strings"
	"testing"
	"time"

	"golem/e2e/internal/harness"
	"golem/e2e/steady"
)

const twoScrolls = `group "all" { scrolls = ["./common", "./app"] }
group "cache" { scrolls = ["./redis"] }
host "web1" { groups = ["cache"] }
host "db1" {}
`

// listed is an office whose host web1 has the scrolls common, app and redis, each with a file. Nothing is applied.
func listed(t *testing.T) *office {
	t.Helper()
	t.Parallel()
	steady.NeedPrograms(t, "git")
	o := newOffice(t, "web1", "db1")
	o.git("repo", "init", "-qb", "main")
	o.Write("hosts/web1/tree/etc/found", "found\n")
	for _, name := range []string{"common", "app", "redis"} {
		o.scroll(name, "")
	}
	o.commit("golem.hosts.hcl", twoScrolls)
	return o
}

// scroll writes a scroll with the file /etc/NAME and further blocks.
func (o *office) scroll(name, blocks string) {
	o.files(name+"/main.hcl", `name = "`+name+`"`+"\n"+`file "/etc/`+name+`" { content = "1" }`+"\n"+blocks+"\n")
}

// movingBlocks has a file with an original, a line, and a directory.
const movingBlocks = `file "/etc/found" { content = "golem's" }
line "/etc/lines" { line = "a line" }
directory "/data" {}`

// touchesNothing runs a function, which must leave the results of movingBlocks alone.
func (o *office) touchesNothing(do func()) {
	o.T.Helper()
	stat := func() os.FileInfo {
		info, err := os.Stat(o.Dir + "/hosts/web1/tree/etc/found")
		o.Must(err)
		return info
	}
	before := stat()
	o.Write("hosts/web1/tree/data/file", "data")
	do()
	if after := stat(); !os.SameFile(before, after) || !before.ModTime().Equal(after.ModTime()) {
		o.T.Error("/etc/found was written")
	}
	o.has("web1", "data/file", "data")
	o.has("web1", "etc/lines", "a line\n")
}

// approve runs a command at a terminal, which must ask just once.
func (w way) approve(args ...string) string {
	w.T.Helper()
	cmd := w.command(args...)
	term := w.atTerminal(cmd)
	term.Await(harness.Prompt)
	term.TypeIn("yes\n")
	w.Ends(cmd, 0, term.Shown)
	w.T.Log(term.Ended())
	return term.Shown()
}

func TestABlockThatMovesBetweenScrollsIsHandedOver(t *testing.T) {
	for name, c := range map[string][2]string{"split": {"common", "app"}, "merge": {"app", "common"}} {
		t.Run(name, func(t *testing.T) {
			bothWays(t, listed, func(t *testing.T, w way) {
				from, to := c[0], c[1]
				w.scroll(from, movingBlocks)
				w.run(0, "apply", yes)
				w.scroll(from, "")
				w.scroll(to, movingBlocks)
				w.commit()
				w.touchesNothing(func() {
					harness.SaysAll(t, w.run(2, "plan", "--detailed-exitcode"), "Handed over to the scroll "+to, "Taken over from the scroll "+from, "directory:/data")
					w.approve("apply")
					w.run(0, "plan", "--detailed-exitcode")
					harness.Says(t, w.approve("rollback"), "Handed over to the scroll "+from)
					w.run(0, "plan", "--out", "../plan")
					w.run(0, "apply", "../plan")
					w.run(0, "rollback", yes, "--name", to)
					w.run(0, "apply", yes, "--again", "--name", from)
					w.run(0, "apply", yes, "--again")
					w.run(0, "state", "check")
					w.run(0, "destroy", yes, "--name", from)
				})
				w.run(0, "destroy", yes, "--name", to)
				w.has("web1", "etc/found", "found\n")
			})
		})
	}
}

func TestTheTableOfARollbackLacksAScrollThatStaysRetired(t *testing.T) {
	w := way{listed(t), false}
	w.run(0, "apply", yes)
	w.commit("golem.hosts.hcl", strings.Replace(twoScrolls, `groups = ["cache"]`, "", 1))
	w.approve("apply")
	w.scroll("app", movingBlocks)
	w.commit()
	w.run(0, "apply", yes)
	_, table, _ := strings.Cut(w.run(0, "rollback", yes), "\nHOST ")
	harness.SaysAll(t, table, "web1 app@3 done", "web1 common")
	saysNot(t, table, "redis")
}

func TestARollbackPassesOverADestroyedScrollOnceTheHostHasHadALaterRun(t *testing.T) {
	bothWays(t, listed, func(t *testing.T, w way) {
		release := func(number string) {
			w.scroll("app", `file "/etc/release" { content = "`+number+`" }`)
			w.commit()
			w.run(0, "apply", yes)
		}
		release("1")
		release("2")
		w.Write("trial/main.hcl", `name = "trial"`+"\n"+`file "/etc/trial" { content = "1" }`)
		w.run(0, "apply", yes, "../trial")
		w.run(0, "destroy", yes, "../trial")
		w.run(0, "rollback", yes)
		w.has("web1", "etc/trial", "1")

		w.run(0, "destroy", yes, "../trial")
		release("3")
		w.run(0, "rollback", yes)
		w.run(0, "rollback", yes)
		w.has("web1", "etc/trial", absent)
		w.has("web1", "etc/release", "1")
	})
}

func TestADestroyOfSeveralScrollsAsksToDestroyAndComesBackWhole(t *testing.T) {
	bothWays(t, listed, func(t *testing.T, w way) {
		w.run(0, "apply", yes)
		shown := w.approve("destroy")
		harness.SaysAll(t, shown, "golem destroy", "Destroy all of this")
		for _, ofApply := range []string{"golem plan", "Apply ", "no longer in the scroll"} {
			saysNot(t, shown, ofApply)
		}
		w.has("web1", "etc/app", absent)
		w.run(0, "rollback", yes)
		for _, name := range []string{"common", "app", "redis"} {
			w.has("web1", "etc/"+name, "1")
		}
	})
}

func TestAScrollWithANewNameKeepsItsGlyphs(t *testing.T) {
	bothWays(t, listed, func(t *testing.T, w way) {
		w.commit("app/main.hcl", `name = "app"`+"\n"+movingBlocks)
		w.run(0, "apply", yes)
		w.commit("app/main.hcl", `name = "shop"`+"\n"+movingBlocks)
		w.touchesNothing(func() {
			harness.Says(t, w.approve("apply"), "Taken over from the scroll app")
			saysNot(t, w.run(0, "plan", "--detailed-exitcode")+w.run(0, "status"), "app")
			w.run(0, "rollback", yes)
			harness.Says(t, w.run(0, "state", "show", "directory:/data"), "app@")
			saysNot(t, w.Finish(w.command("status")).Stdout, "destroy")
			w.run(0, "apply", yes, "--again")
		})
		w.run(0, "destroy", yes)
		w.has("web1", "etc/found", "found\n")
	})
}

func TestNothingIsRemovedWhileTheScrollThatMayHaveItCannotBeRead(t *testing.T) {
	bothWays(t, listed, func(t *testing.T, w way) {
		w.scroll("common", movingBlocks)
		w.run(0, "apply", yes)
		w.scroll("common", "")
		w.scroll("app", movingBlocks+"\nfiel {}")
		w.touchesNothing(func() {
			harness.Says(t, w.run(1, "plan", "--name", "common"), "it may have moved to the scroll app")
			w.fails("apply", yes)
		})
	})
}

func TestAMistakeInALaterScrollKeepsTheEarlierOnesFromChangingTheHost(t *testing.T) {
	bothWays(t, listed, func(t *testing.T, w way) {
		w.scroll("redis", "fiel {}")
		harness.Says(t, w.fails("apply", yes), "redis/main.hcl line 3")
		w.has("web1", "etc/common", absent)
	})
}

// fails runs a command that must change nothing: that is exit 1 on the host itself, and 3 for a rollout.
func (w way) fails(args ...string) string {
	w.T.Helper()
	return w.run(map[bool]int{true: 1, false: 3}[w.isLocal], args...)
}

func TestAConflictBetweenScrollsIsRefusedBeforeAnyChange(t *testing.T) {
	for name, c := range map[string][3]string{
		"two contents":  {`file "/etc/x" { content = "a" }`, `file "/etc/x" { content = "b" }`, "Scrolls contradict each other"},
		"one command":   {`command "x" { run = ["true"] }`, `command "x" { run = ["true"] }`, "Scrolls declare the same key"},
		"file and link": {`file "/etc/x" { content = "a" }`, `link "/etc/x" { target = "y" }`, "Two glyphs for one path"},
		"edit first":    {`line "/etc/x" { line = "a" }`, `file "/etc/x" { content = "b" }`, "File is edited before it is declared"},
	} {
		t.Run(name, func(t *testing.T) {
			bothWays(t, listed, func(t *testing.T, w way) {
				w.scroll("common", c[0])
				w.scroll("redis", c[1])
				validated := w.want(1, "web1", "validate")
				for _, said := range []string{validated.Stdout + validated.Stderr, w.run(1, "plan"), w.fails("apply", yes), w.run(1, "plan", "--name", "common")} {
					if harness.SaysAll(t, said, "common/main.hcl:3", "redis/main.hcl:3"); strings.Count(said, c[2]+"\n") != 1 {
						t.Errorf("want %q once:\n%s", c[2], said)
					}
				}
				w.has("web1", "etc/common", absent)
				w.want(0, "db1", "validate")
				w.run(0, "plan", "--name", "app")
			})
		})
	}
}

func TestScrollsShareEditsAndChangeASharedFileInOneCommit(t *testing.T) {
	shared := func(version string) string {
		return `file "/etc/shared" { content = "` + version + `" }
line "/etc/lines" { line = "both ` + version + `" }
region "/etc/regions" {
  name    = "both"
  content = "` + version + `\n"
}
entry "/etc/app.json" {
  key   = "version"
  value = "` + version + `"
}`
	}
	bothWays(t, listed, func(t *testing.T, w way) {
		declare := func(version string) {
			w.scroll("common", shared(version))
			w.scroll("app", shared(version))
			w.scroll("redis", shared(version))
			w.commit()
		}
		declare("1")
		w.run(0, "apply", yes)
		declare("2")
		harness.Says(t, w.approve("apply"), "Shared with the scroll common, which changes it for both")
		w.has("web1", "etc/shared", "2")
		declare("3")
		w.run(0, "plan", "--out", "../plan")
		w.run(0, "apply", "../plan")
		w.run(0, "plan", "--detailed-exitcode")
		w.approve("rollback")
		w.has("web1", "etc/shared", "2")
		w.run(0, "state", "check")
		w.run(0, "destroy", yes, "--name", "redis")
		w.run(0, "destroy", yes, "--name", "common")
		w.has("web1", "etc/lines", "both 2\n")
		w.run(0, "destroy", yes, "--name", "app")
		for _, name := range []string{"shared", "lines", "regions", "app.json"} {
			w.has("web1", "etc/"+name, absent)
		}
	})
}

func TestAnIdleScrollOfAListIsCachedUntilAnythingChanges(t *testing.T) {
	bothWays(t, appliedList, func(t *testing.T, w way) {
		isCached := func() bool {
			w.run(0, "apply", yes)
			entries, _ := os.ReadDir(w.Dir + "/hosts/web1/state/planroom.db.unchanged") // it is missing at first
			return len(entries) == 3
		}
		for tries := 1; !isCached(); tries++ { // golem caches no file that has only just been written
			if time.Sleep(50 * time.Millisecond); tries == 200 {
				t.Fatal("the three plans are never cached")
			}
		}
		w.scroll("redis", `file "/etc/common" { content = "2" }`)
		harness.Says(t, w.fails("apply", yes), "Scrolls contradict each other")
		w.scroll("redis", "")
		w.setGroups("[]")
		w.run(0, "apply", yes)
		w.has("web1", "etc/redis", absent)
	})
}

func TestAScrollReadsTheOutputsOfAnEarlierOne(t *testing.T) {
	bothWays(t, listed, func(t *testing.T, w way) {
		w.scroll("common", `variable "password" { sensitive = true }
output "port" { value = 5433 }
output "url" { value = "db://app:${var.password}@localhost" }`)
		const password = "correct-horse"
		w.files("common/secret.auto.vars.hcl", `password = "`+password+`"`)
		reads := func(name string) string {
			return `data "scroll" "` + name + `" {}
file "/etc/port" { content = data.scroll.` + name + `.outputs.port }
file "/etc/url" {
  content = data.scroll.` + name + `.outputs.url
  mode    = "0600"
}`
		}
		w.scroll("app", reads("common"))
		w.want(0, "@all", "validate")
		said := w.run(0, "apply", yes, "--verbose")
		w.has("web1", "etc/port", "5433")
		w.has("web1", "etc/url", "db://app:"+password+"@localhost")
		saysNot(t, said+w.run(0, "state", "show", "file:/etc/url"), password)
		w.run(0, "plan", "--name", "app", "--detailed-exitcode")
		for name, want := range map[string]string{"redis": `The scroll "redis" comes after this one`, "comon": `Did you mean "common"?`} {
			w.scroll("app", reads(name))
			a := w.want(1, "web1", "validate")
			harness.SaysAll(t, a.Stdout+a.Stderr, want, "app/main.hcl line 3")
		}
	})
}
