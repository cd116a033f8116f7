package fleet

import (
	"encoding/json"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/steady"
)

const listingHosts = `group "all" { scrolls = ["./common"] }
group "web" {
  scrolls = ["./role", "./app"]
  before  = ["./lb", "out"]
  after   = ["./lb", "in"]
}
host "web1" { groups = ["web"] }
host "web2" { groups = ["web"] }
host "db1" {}
`

// layer returns a scroll that writes its file "release" to /etc/NAME. The release "bad" fails its check. Each change is an event.
func layer(o *office, name string) string {
	return `name = "` + name + `"
policy {
  retry { max_attempts = 1 }
}
file "/etc/` + name + `" {
  content  = file("release")
  validate = ["sh", "-c", "echo ` + name + `=$(cat $0) >>` + o.Dir + `/events; ! grep -q bad $0", "%s"]
}
`
}

// layered is an office whose web servers have the scrolls common, role and app, and db1 the first. Nothing is applied.
func layered(t *testing.T) *office {
	t.Helper()
	t.Parallel()
	steady.NeedPrograms(t, "git")
	o := newOffice(t, "web1", "web2", "db1")
	o.program("repo/lb", balancer)
	o.git("repo", "init", "-qb", "main")
	for _, name := range []string{"common", "role", "app"} {
		o.files(name+"/main.hcl", layer(o, name), name+"/release", "1")
	}
	o.commit("golem.hosts.hcl", listingHosts)
	o.Write("events", "")
	return o
}

func appliedLayers(t *testing.T) *office {
	t.Helper()
	o := layered(t)
	o.apply(0, "@all")
	o.Write("events", "")
	return o
}

// hasLayers wants the releases of common, role and app on some hosts, like "1 2 -".
func (o *office) hasLayers(hosts, want string) {
	o.T.Helper()
	for i, release := range strings.Fields(want) {
		o.has(hosts, "etc/"+[]string{"common", "role", "app"}[i], strings.Replace(release, "-", absent, 1))
	}
}

// A way runs golem for web1: with --on, or on the host itself, in the repository.
type way struct {
	*office
	isLocal bool
}

// bothWays runs a test with --on and without it.
func bothWays(t *testing.T, newOffice func(*testing.T) *office, test func(*testing.T, way)) {
	t.Parallel()
	t.Run("on", func(t *testing.T) { test(t, way{newOffice(t), false}) })
	t.Run("local", func(t *testing.T) { test(t, way{newOffice(t), true}) })
}

func (w way) command(args ...string) *exec.Cmd {
	cmd := w.on("web1", args...)
	if w.isLocal {
		cmd.Args = slices.Concat(cmd.Args[:1], []string{"--root", "../hosts/web1/tree", "--state", "../hosts/web1/state/planroom.db"}, args)
	}
	return cmd
}

// run wants an exit code, and returns all output.
func (w way) run(code int, args ...string) string {
	w.T.Helper()
	a := w.Finish(w.command(args...))
	if a.Code != code {
		w.T.Fatalf("golem %s: exit %d, want %d\n%s%s", strings.Join(args, " "), a.Code, code, a.Stdout, a.Stderr)
	}
	w.T.Logf("golem %s\n%s%s", strings.Join(args, " "), a.Stdout, a.Stderr)
	return a.Stdout + a.Stderr
}

const yes = "--auto-approve"

func TestAHostsScrollsAreAppliedInOrderAndTheHostIsDrainedOnce(t *testing.T) {
	o := layered(t)
	harness.SaysAll(t, o.want(0, "@all", "validate").Stdout, "common is valid for web1, web2, db1", "role is valid for web1, web2")
	a := o.apply(0, "@all", "--batch", "1")
	t.Log(a.Stdout)
	o.saw("out:web1 common=1 role=1 app=1 in:web1 out:web2 common=1 role=1 app=1 in:web2 common=1")
	harness.SaysAll(t, a.Stdout, "web1 common@1 done", "web1 app@1 done", "db1 common@1 done", "All done: 3 hosts.")
	saysNot(t, a.Stdout, "golem destroy --name")
	o.hasLayers("db1", "1 - -")
	o.want(0, "@all", "plan", "--detailed-exitcode")

	o.commit("common/release", "2", "app/release", "2")
	planned := o.want(2, "@all", "plan", "--json", "--detailed-exitcode")
	ended(t, planned, "web1=planned web2=planned db1=planned")
	applied := o.apply(0, "@all", "--json")
	for _, a := range []harness.Answer{planned, applied} {
		var doc struct{ Hosts []json.RawMessage }
		o.Must(json.Unmarshal([]byte(a.Stdout), &doc))
		harness.NewValidator().Fits(t, "scrolls.schema.json", string(doc.Hosts[0]))
		saysNot(t, string(doc.Hosts[2]), `"scrolls"`)
	}
	o.Write("report.json", applied.Stdout)
	harness.SaysAll(t, harness.Call{Dir: o.Dir}.Must(t, 0, "report", "report.json").Stdout, "web1 role@1 done 0", "web1 app@2 done 1", "All done: 3 hosts.")
	harness.NewValidator().Fits(t, "validate.schema.json", o.want(0, "@all", "validate", "--json").Stdout)

	report := o.want(0, "web1", "destroy", yes).Stdout
	harness.SaysAll(t, report, "web1 app@3 done", "Left drained: web1.")
	if strings.Index(report, "web1: app: ") > strings.Index(report, "web1: common: ") {
		t.Errorf("the destroy does not go backwards:\n%s", report)
	}
	o.hasLayers("web1", "- - -")
}

func TestTheFleetPagesListsOfScrollsAddUp(t *testing.T) {
	o := layered(t)
	groups := harness.Snippet(t, harness.ReadPage(t, "../../docs/fleet.md"), "several scrolls")
	o.files("golem.hosts.hcl", groups+listingHosts[strings.Index(listingHosts, "host "):])
	o.apply(0, "web1")
	o.saw("common=1 role=1 app=1")
}

func TestAFailedScrollStopsTheLaterOnesAndABlockedOneStopsNone(t *testing.T) {
	bothWays(t, appliedLayers, func(t *testing.T, w way) {
		w.commit("common/release", "2", "role/release", "bad", "app/release", "2")
		harness.Says(t, w.run(3, "apply", yes), "skipped app, because role")
		w.hasLayers("web1", "2 1 1")

		w.commit("role/release", "2")
		w.run(0, "apply", yes)
		w.run(0, "rollback", yes, "--name", "role")
		w.commit("app/release", "3")
		w.run(3, "apply", yes, "--no-repeat")
		w.hasLayers("web1", "2 1 3")
	})
}

func TestRollbackAllUndoesEveryScrollOfTheRun(t *testing.T) {
	o := appliedLayers(t)
	o.commit("common/release", "2", "app/release", "bad")
	a := o.apply(3, "db1,@web", "--batch", "1", "--rollback-all", "--no-repeat")
	t.Log(a.Stdout)
	o.saw("common=2 out:web1 common=2 app=bad common=1 in:web1 common=1")
	harness.SaysAll(t, a.Stdout, "Rolled back, because web1 failed", "Skipped, because web1 failed: web2.", "Not done: 3 of 3 hosts.")
	o.hasLayers("web1,web2", "1 1 1")
	o.hasLayers("db1", "1")

	o.commit("app/release", "3")
	o.apply(0, "db1,@web", "--batch", "1", "--rollback-all", "--no-repeat")
	o.hasLayers("web1,web2", "2 1 3")
}

func TestAHostWithHalfAReleaseStaysDrainedUntilTheNextRun(t *testing.T) {
	o := appliedLayers(t)
	o.commit("common/release", "2", "app/release", "bad")
	harness.Says(t, o.apply(3, "@web", "--batch", "1").Stdout, "Left drained: web1.")
	o.commit("app/release", "2")
	saysNot(t, o.apply(0, "@web", "--batch", "1").Stdout, "Left drained")
}

func TestOneRunIsOneReleaseForARollback(t *testing.T) {
	bothWays(t, appliedLayers, func(t *testing.T, w way) {
		w.commit("role/release", "2")
		w.run(0, "apply", yes)
		w.files("extra/main.hcl", layer(w.office, "extra"), "extra/release", "3")
		w.commit("common/release", "3", "app/release", "3", "golem.hosts.hcl", strings.Replace(listingHosts, `"./app"`, `"./app", "./extra"`, 1))
		w.run(0, "apply", yes)
		w.Write("events", "")
		w.run(0, "rollback", yes)
		w.saw(map[bool]string{true: "app=1 common=1", false: "out:web1 app=1 common=1 in:web1"}[w.isLocal])
		w.hasLayers("web1", "1 2 1")
		w.has("web1", "etc/extra", absent)

		w.commit("common/release", "4", "role/release", "4")
		w.run(0, "apply", yes)
		w.run(0, "rollback", yes, "--name", "role")
		w.hasLayers("web1", "4 2 3")
		w.run(0, "rollback", yes, "--commit", "HEAD")
		w.hasLayers("web1", "1 2 1")
	})
}

func TestApplyOrRollbackUndoesOnlyWhatTheFailedRunChanged(t *testing.T) {
	bothWays(t, appliedLayers, func(t *testing.T, w way) {
		w.commit("common/release", "2")
		w.run(0, "apply", yes)
		w.commit("app/release", "bad")
		w.run(3, "apply", yes)
		harness.Says(t, w.run(0, "rollback", yes), "nothing to roll back")
		w.hasLayers("web1", "2 1 1")

		w.commit("role/release", "3")
		w.run(3, "apply", yes)
		w.run(0, "rollback", yes)
		w.hasLayers("web1", "2 1 1")
	})
}

func TestNameSelectsOneScrollSkipsHostsWithoutItAndNeverRenames(t *testing.T) {
	o := appliedLayers(t)
	o.commit("common/release", "2", "app/release", "2")
	o.logins()
	harness.Says(t, o.apply(0, "@all", "--name", "app").Stdout, "These hosts have no scroll app in the inventory, so golem skips them: db1.")
	saysNot(t, o.logins(), "db1")
	o.hasLayers("web1,web2", "1 1 2")
	o.want(0, "@all", "status", "--name", "app", "--expect", "HEAD")
	o.want(0, "@all", "rollback", yes, "--name", "app")
	o.hasLayers("web1,web2", "1 1 1")
	saysNot(t, o.want(0, "@all", "destroy", yes, "--name", "app").Stdout, "Left drained")
	o.hasLayers("web1,web2", "1 1 -")

	for _, w := range []way{{o, false}, {o, true}} {
		harness.Says(t, w.run(1, "apply", yes, "--name", "other"), "--name selects one of them: app, common and role")
		harness.Says(t, w.run(1, "apply", yes, "--name", "other", "app"), "--name renames none for web1")
		harness.Says(t, w.run(1, "plan", "--target", "file:/etc/app"), "select one with --name")
		saysNot(t, w.run(0, "plan", "--name", "common"), "/etc/app")
	}
}

func TestStatusComparesEachScrollAndNamesTheOthers(t *testing.T) {
	bothWays(t, appliedLayers, func(t *testing.T, w way) {
		w.commit("extra/main.hcl", layer(w.office, "extra"), "extra/release", "1")
		w.run(0, "apply", yes, "extra")
		w.commit("role/release", "2")
		w.run(0, "apply", yes, "--name", "common")
		w.run(0, "apply", yes, "--name", "app")
		harness.SaysAll(t, w.run(3, "status", "--expect", "HEAD"), "role@1 behind", "app@1 ok", "extra@1 not compared", "not compared, because the inventory does not name it")
		w.run(0, "apply", yes)
		w.run(0, "status", "--expect", "HEAD")
	})
}

// waitingLayers is like layered, but role reads the file of common, and app needs a user of common.
func waitingLayers(t *testing.T) *office {
	t.Helper()
	o := layered(t)
	o.commit("role/main.hcl", `name = "role"
data "file" "common" { path = "/etc/common" }
file "/etc/role" { content = data.file.common.content }
`, "app/main.hcl", `name = "app"
file "/etc/app" {
  content = "1"
  owner   = "shop"
}
`, "common/user.hcl", `file "/etc/passwd" { content = "shop:x:`+strconv.Itoa(os.Getuid())+`:0::/:/bin/sh\n" }`)
	return o
}

func TestAScrollWaitsForAnEarlierOneAndItsPlanIsShownBeforeItRuns(t *testing.T) {
	bothWays(t, waitingLayers, func(t *testing.T, w way) {
		harness.SaysAll(t, w.run(2, "plan", "--detailed-exitcode"), "the scroll role is waiting for common", "the scroll app is waiting for common and role")
		if text := w.run(0, "plan", "--json"); w.isLocal {
			harness.NewValidator().Fits(t, "scrolls.schema.json", text)
		}
		cmd := w.command("apply")
		term := w.atTerminal(cmd)
		for _, step := range [][2]string{{"is waiting for common and role", "yes"}, {"The scroll role can be planned now.", "yes"}, {"The scroll app can be planned now.", "no"}} {
			term.Await(step[0])
			term.AwaitAfter(strings.LastIndex(term.Shown(), step[0]), harness.Prompt)
			term.TypeIn(step[1] + "\n")
		}
		w.Ends(cmd, 3, term.Shown)
		t.Log(term.Shown())
		harness.SaysAll(t, term.Ended(), "owner shop", "the new plan of app was not approved")
		w.hasLayers("web1", "1 1 -")

		w.commit("common/release", "2")
		w.run(0, "apply", yes)
		w.hasLayers("web1", "2 2 1")
		w.run(0, "status", "--expect", "HEAD")
	})
}

func TestPlansThatStayTheSameAreApprovedOnce(t *testing.T) {
	bothWays(t, appliedLayers, func(t *testing.T, w way) {
		w.commit("common/release", "2", "app/release", "2")
		for _, c := range [][2]string{{"apply", "2 1 2"}, {"rollback", "1 1 1"}, {"destroy", "- - -"}} {
			cmd := w.command(c[0])
			term := w.atTerminal(cmd)
			term.Await(harness.Prompt)
			harness.SaysAll(t, term.Shown(), "file:/etc/common", "file:/etc/app")
			term.TypeIn("yes\n")
			w.Ends(cmd, 0, term.Shown)
			t.Log(term.Ended())
			w.hasLayers("web1", c[1])
		}
	})
}

func TestASavedPlanOfSeveralScrollsNeverAppliesMoreThanItShowed(t *testing.T) {
	bothWays(t, waitingLayers, func(t *testing.T, w way) {
		w.run(0, "plan", "--out", "../plan")
		harness.SaysAll(t, w.run(0, "show", "../plan"), "file:/etc/common", "the saved plan lacks the scroll role")
		harness.Says(t, w.run(3, "apply", "../plan"), "Make a new plan.")
		w.hasLayers("web1", "1 - -")

		w.run(0, "plan", "--out", "../plan")
		w.run(0, "apply", "../plan")
		w.hasLayers("web1", "1 1 1")

		w.commit("common/release", "2", "role/other.hcl", `file "/etc/other" { content = "" }`)
		w.run(0, "plan", "--out", "../plan")
		harness.Says(t, w.run(3, "apply", "../plan"), "the saved plan is stale")
		w.hasLayers("web1", "2 1 1")
	})
}

func TestADestroyPassesOverAScrollThatTheHostNeverGot(t *testing.T) {
	bothWays(t, layered, func(t *testing.T, w way) {
		w.run(0, "apply", yes, "--name", "common")
		w.run(0, "destroy", yes)
		w.hasLayers("web1", "- - -")
	})
}

func TestOutputReadsAllOfAHostsScrolls(t *testing.T) {
	bothWays(t, layered, func(t *testing.T, w way) {
		w.files("common/out.hcl", `output "a" { value = 1 }`, "app/out.hcl", `output "b" { value = 2 }`)
		harness.Says(t, w.run(0, "output"), "a = 1 b = 2")
	})
}

// The texts and the keys are those that golem printed before it knew "scrolls", and the note on the first host.
func TestAnInventoryWithoutScrollsGivesTheReleasedPlansJSONAndExitCodes(t *testing.T) {
	o := layered(t)
	o.commit("app/main.hcl", `file "/etc/app" { content = "1\n" }`+"\n"+`check "command" { run = ["test", "!", "-e", "broken"] }`+"\npolicy {\n  retry { max_attempts = 1 }\n}\n",
		"golem.hosts.hcl", "group \"all\" { scroll = \"./app\" }\nhost \"web1\" {}\nhost \"web2\" {}\n")
	hasKeys := func(a harness.Answer, want string) {
		t.Helper()
		var doc struct{ Hosts []map[string]any }
		o.Must(json.Unmarshal([]byte(a.Stdout), &doc))
		if got := strings.Join(slices.Sorted(maps.Keys(doc.Hosts[0])), " "); got != want || len(doc.Hosts) != 2 {
			t.Errorf("%d hosts have the keys %s, want %s", len(doc.Hosts), got, want)
		}
	}
	const want = "== web1, web2\ngolem plan · app · first revision\n\napp\n  + file:/etc/app  create\n      +1\n\nChecks\n  app  test ! -e broken succeeds\n\nPlan: 1 to create.\n\n" +
		"One host of each group changes first: web1. If it fails, golem skips the rest of its group.\n\n"
	if got := o.want(2, "@all", "plan", "--detailed-exitcode").Stdout; got != want {
		t.Errorf("the plan is\n%q, want\n%q", got, want)
	}
	hasKeys(o.want(0, "@all", "plan", "--json"), "changes elapsed exit_code failures file host name outcome plan revision")
	hasKeys(o.want(0, "@all", "validate", "--json"), "diagnostics glyphs host leaves name valid")
	hasKeys(o.apply(0, "@all", "--json"), "changes elapsed exit_code failures file host name outcome report revision undo_complete")
	harness.Says(t, o.want(0, "@all", "plan", "--name", "renamed", "--no-observe", "common").Stdout, "golem plan · renamed")
	o.Write("hosts/web1/broken", "")
	o.commit("app/more.hcl", `file "/etc/more" { content = "" }`)
	harness.SaysAll(t, o.apply(3, "@all", "--batch", "1").Stdout, "web1 app@2 rolled back", "Skipped, because web1 failed: web2.", "Not done: 2 of 2 hosts.")
}
