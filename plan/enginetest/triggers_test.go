package enginetest

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"golem/plan"
	"golem/state"
)

// web is web.service, which runs already.
func web(arguments ...string) string {
	return block("service", "web.service", append(arguments, `state = "running"`)...)
}

// check is a check that passes.
func check(word string) string {
	return block("check", "command", fmt.Sprintf(`run = ["test", %q]`, word))
}

// due lists the triggers of a plan in their order, and then its checks.
func due(p *plan.Plan) string {
	var all []string
	for _, d := range p.Due {
		text := fmt.Sprint(d.Leaf, " ", d.Action, " ", d.Because)
		if d.Late {
			text += " late"
		}
		all = append(all, text)
	}
	for _, c := range p.Checks {
		all = append(all, c.Leaf+" check "+c.Glyph.Attrs["run"].([]any)[1].(string))
	}
	return strings.Join(all, ", ")
}

func TestAChangeSchedulesTriggersAndChecks(t *testing.T) {
	// Each scroll is applied with 1 for "#", and planned with 2.
	x, y, k := file("/x", "#"), file("/y", "#"), file("/k", "1")
	link, edit := block("link", "/d/e/l", `target = "#"`), block("line", "l", `path = "/d/conf"`, `match = "^a"`, `line = "a#"`)
	reloads := web(`reload_on = ["file:/*"]`)
	for _, c := range []struct{ rule, scroll, want string }{
		{"several changes fire once", in("a", x, y, k, reloads), "a reload [file:/x file:/y]"},
		{"no change fires nothing", in("a", k, reloads, check("1")), ""},
		{"another key fires nothing", in("a", x, k, web(`reload_on = ["file:/k"]`)), ""},
		{"an earlier leaf fires in the service's leaf", in("a", x) + in("b", reloads), "b reload [file:/x]"},
		{"a later leaf fires at the end", in("a", reloads) + in("b", x), "a reload [file:/x] late"},
		{"a restart meets a reload", in("a", x, y, web(`reload_on = ["file:/x"]`, `restart_on = ["file:/y"]`)), "a restart [file:/y]"},
		{"a path fires for all kinds beneath it", in("a", link, edit, web(`reload_on = ["/d"]`)), "a reload [link:/d/e/l line:/d/conf:^a]"},
		{"a file's key fires for its edit", in("a", edit, web(`restart_on = ["file:/d/conf"]`)), "a restart [line:/d/conf:^a]"},
		{"a named edit only reloads", in("a", edit, web(`restart_on = ["file:/d/conf"]`, `reload_on = ["line:/d/conf"]`)), "a reload [line:/d/conf:^a]"},
		{"a command fires no path", in("a", command("x", "#"), k, web(`reload_on = ["/x", "/k"]`)), ""},
		{"only a leaf that changes is checked", in("a", x, check("1")) + in("b", k, check("2")), "a check 1"},
		{"a trigger has its leaf checked", in("a", x) + in("b", reloads, check("1")), "b reload [file:/x], b check 1"},
	} {
		t.Run(c.rule, func(t *testing.T) {
			h := newBootedTree(t)
			h.must(os.Mkdir(h.root+"/d", 0o755))
			h.write("/d/conf", "")
			h.apply(strings.ReplaceAll(c.scroll, "#", "1"))
			equal(t, "due", due(h.plan(strings.ReplaceAll(c.scroll, "#", "2"))), c.want)
		})
	}
}

func TestAPlanWarnsOfAPatternThatMissesTheFilesBeneathItsDirectory(t *testing.T) {
	p := newBootedTree(t).plan(file("/etc/web/sites/a", "1") + web(`reload_on = ["file:/etc/web/*"]`))
	says(t, printed(t, plan.Style{}, p.Text), `does not fire for file:/etc/web/sites/a. Write the path instead: "/etc/web".`)
}

func TestAUnitThatALaterBlockBringsIsNotCalledATypo(t *testing.T) {
	h := newBootedTree(t)
	unit := block("service", "shop", `state = "running"`)
	_, err := h.make(unit + file("/etc/systemd/system/shop.service", "[Service]\nExecStart=/bin/shop\n"))
	says(t, fmt.Sprint(err), "file:/etc/systemd/system/shop.service may bring it, but comes later", "Move that block above this one")
	_, err = h.make(unit)
	says(t, fmt.Sprint(err), "check the name")
}

func TestStartingAServiceSatisfiesTheTriggersOfEarlierGlyphs(t *testing.T) {
	h := newBootedTree(t)
	h.systemd.Run("systemctl", "stop", "web.service")
	reloads := web(`reload_on = ["file:/x"]`)
	equal(t, "the file above", due(h.plan(in("a", file("/x", "1"), reloads))), "")
	equal(t, "the file below", due(h.plan(in("a", reloads, file("/x", "1")))), "a reload [file:/x]")
}

func TestPendingTriggersAndChecksFollowChangesOfTheScroll(t *testing.T) {
	h := newBootedTree(t)
	x, y, reloads := file("/x", "1"), file("/y", "1"), web(`reload_on = ["file:/x"]`)
	was := in("a", x, reloads, check("1")) + in("b", y, check("2"))
	h.apply(was)
	trigger, firstCheck := "service:web.service reload", h.plan(was).ChecksOf("a")[0].Name()
	for _, c := range []struct{ rule, left, is, excludes, want, stays string }{
		{"a trigger fires", trigger, was, "", "a reload [], a check 1", ""},
		{"a trigger follows its glyph", trigger, in("a", x) + in("b", y, reloads), "", "b reload []", ""},
		{"a trigger fires last if its glyph goes", trigger, in("a", x) + in("b", y), "", plan.WaveLeaf + " reload [] late", ""},
		{"a trigger that is left out stays", trigger, was, "a", "", trigger},
		{"a check is repeated", firstCheck, was, "", "a check 1", ""},
		{"a check follows its leaf's glyphs", firstCheck, in("c", x, reloads, check("1"), check("3")) + in("b", y), "", "c check 1", ""},
		{"a check's new version is due", firstCheck, in("a", x, reloads, check("3")) + in("b", y, check("2")), "", "a check 3", ""},
		{"a check that is left out stays", firstCheck, was, "a", "", firstCheck},
	} {
		t.Run(c.rule, func(t *testing.T) {
			p := h.plan(c.is, choose("", c.excludes), func(in *plan.Input) {
				in.Snapshot.Due = []state.Due{{Lineage: "web", Leaf: "a", Name: c.left}, {Lineage: "other", Leaf: "b", Name: firstCheck}}
			})
			equal(t, "due", due(p), c.want)
			if c.stays != "" {
				says(t, printed(t, plan.Style{}, p.Text), "Still pending, for a run that includes it: "+c.stays+".")
			}
		})
	}
}

func TestAPlanListsTriggersAndChecksWithTheirCauses(t *testing.T) {
	h := newBootedTree(t)
	rest := web(`restart_on = ["file:/*"]`) + command("c", "1", `triggered_by = ["file:/x"]`) + check("1")
	h.apply(file("/x", "1") + file("/y", "1") + rest)
	p := h.plan(file("/x", "2") + file("/y", "2") + rest)
	says(t, printed(t, plan.Style{}, p.Text),
		"Units restart web.service file:/x and 1 other change", "Triggered run command:c file:/x changes", "Checks web ")
	doc := p.Document()
	equal(t, "due", doc.Due, "[service:web.service restart command:c run "+p.Checks[0].Name()+"]")
	equal(t, "restarts", doc.Units.Restart, "[{web.service service:web.service file:/x and 1 other change 1 0}]")
}
