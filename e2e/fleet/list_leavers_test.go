package fleet

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
)

func appliedList(t *testing.T) *office {
	t.Helper()
	o := listed(t)
	o.apply(0, "@all")
	return o
}

func (o *office) setGroups(groups string) {
	o.commit("golem.hosts.hcl", strings.Replace(twoScrolls, `groups = ["cache"]`, "groups = "+groups, 1))
}

func (w way) destroyCommand(name string) string {
	return "golem " + map[bool]string{false: "--on web1 --state state/planroom.db --root tree "}[w.isLocal] + "destroy --name " + name
}

func TestAScrollThatLeavesTheListIsUndoneAndARollbackBringsItBack(t *testing.T) {
	bothWays(t, appliedList, func(t *testing.T, w way) {
		w.setGroups("[]")
		harness.Says(t, w.run(0, "status"), w.destroyCommand("redis"))
		harness.SaysAll(t, w.run(2, "plan", "--detailed-exitcode"), "file:/etc/redis", "The inventory no longer lists the scroll redis")
		w.approve("apply")
		w.has("web1", "etc/redis", absent)
		saysNot(t, w.run(0, "plan", "--detailed-exitcode")+w.run(0, "status"), "redis")

		w.run(0, "rollback", yes)
		w.has("web1", "etc/redis", "1")
		w.run(3, "apply", yes) // the timer does not repeat a commit that somebody has rolled back
		w.has("web1", "etc/redis", "1")
		w.run(0, "plan", "--out", "../plan")
		w.run(0, "apply", "../plan")
		w.has("web1", "etc/redis", absent)
	})
}

func TestAScrollLeavesInAnotherCloneButNotInAnOlderOne(t *testing.T) {
	o := listed(t)
	o.setGroups("[]")
	o.git(".", "clone", "-q", "repo", "older")
	o.setGroups(`["cache"]`)
	o.apply(0, "web1")
	o.setGroups("[]")
	o.git(".", "clone", "-q", "repo", "newer")
	o.apply(0, "web1", "--inventory", "../older/golem.hosts.hcl")
	o.has("web1", "etc/redis", "1")
	o.apply(0, "web1", "--inventory", "../newer/golem.hosts.hcl")
	o.has("web1", "etc/redis", absent)
}

func TestAHostThatKeepsOnlyItsOneScrollLosesItsRole(t *testing.T) {
	bothWays(t, appliedList, func(t *testing.T, w way) {
		w.commit("golem.hosts.hcl", `host "web1" { scroll = "./common" }`)
		w.run(0, "apply", yes)
		w.hasLayers("web1", "1 - -")
		w.has("web1", "etc/redis", absent)
		saysNot(t, w.run(0, "plan", "--json"), `"scrolls"`)
		w.run(0, "apply", yes)
		w.run(0, "rollback", yes)
		w.hasLayers("web1", "1 - 1")
		w.has("web1", "etc/redis", "1")
	})
}

func TestInDoubtGolemOnlyNamesAScrollThatTheListLacks(t *testing.T) {
	for name, c := range map[string]struct {
		arrange func(way) (flags []string)
		why     string
	}{
		"a misspelt group":  {func(w way) []string { w.setGroups(`["cahce"]`); return nil }, "group cahce, which may be misspelt"},
		"a run with --name": {func(w way) []string { w.setGroups("[]"); return []string{"--name", "app"} }, "only a part of the list"},
		"another inventory": {func(w way) []string {
			w.Write("repo/other/golem.hosts.hcl", `host "web1" { scrolls = ["../common", "../app"] }`)
			return []string{"--inventory", "other/golem.hosts.hcl", map[bool]string{true: "other", false: "--verbose"}[w.isLocal]}
		}, "it came from another inventory"},
		"a scroll applied by its path": {func(w way) []string {
			w.setGroups("[]")
			w.run(0, "apply", yes, "./redis")
			return nil
		}, "no record that a list gave it"},
	} {
		t.Run(name, func(t *testing.T) {
			bothWays(t, appliedList, func(t *testing.T, w way) {
				flags := c.arrange(w)
				harness.SaysAll(t, w.run(0, append([]string{"plan", "--detailed-exitcode"}, flags...)...), c.why, "destroy --name redis")
				harness.Says(t, w.run(0, append([]string{"apply", yes}, flags...)...), "destroy --name redis")
				w.has("web1", "etc/redis", "1")
			})
		})
	}
}

func TestAScrollThatLeavesKeepsToProtectAndMaxRemoves(t *testing.T) {
	bothWays(t, listed, func(t *testing.T, w way) {
		leaveWith := func(ofRedis, ofCommon string) {
			w.scroll("redis", ofRedis)
			w.scroll("common", ofCommon)
			w.setGroups(`["cache"] `)
			w.run(0, "apply", yes)
			w.setGroups("[]")
		}
		leaveWith("file \"/etc/kept\" {\n content = \"\"\n protect = true\n}", "")
		harness.Says(t, w.fails("apply", yes), "protect")
		w.has("web1", "etc/redis", "1")

		leaveWith(`file "/etc/kept" { content = "" }`, "policy { max_removes = 2 }\n"+`file "/etc/x" { content = "" }`)
		w.scroll("common", "policy { max_removes = 2 }")
		harness.Says(t, w.fails("apply", yes), "this would remove 3 of 5 glyphs")
		w.has("web1", "etc/redis", "1")
		w.approve("apply")
		w.has("web1", "etc/redis", absent)
	})
}

func TestRollbackAllBringsBackAScrollThatHasLeft(t *testing.T) {
	o := appliedList(t)
	o.scroll("app", "policy {\n retry { max_attempts = 1 }\n}\n"+`check "command" { run = ["false"] }`+"\n"+`file "/etc/new" { content = "" }`)
	o.setGroups("[]")
	o.apply(3, "web1", "--rollback-all")
	o.has("web1", "etc/redis", "1")
}

func TestAHostThatLeavesAGroupIsDrainedAndItsScrollsComeBackInOrder(t *testing.T) {
	o := appliedLayers(t)
	o.commit("golem.hosts.hcl", strings.Replace(listingHosts, `host "web1" { groups = ["web"] }`, `host "web1" {}`, 1))
	o.apply(0, "web1")
	o.hasLayers("web1", "1 - -")
	o.saw("out:web1")
	o.want(0, "web1", "status")
	o.Write("events", "")
	o.want(0, "web1", "rollback", yes)
	o.saw("role=1 app=1")
}
