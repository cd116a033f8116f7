package enginetest

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"golem/plan"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// fires reports whether any step of a plan fires a trigger with one path.
func fires(p *plan.Plan, path string) bool {
	trigger := plan.Trigger{Trigger: port.Trigger{On: []string{path}}, Glyph: &scrolls.Glyph{}}
	for _, leaf := range p.Leaves {
		for _, t := range leaf.Turns {
			if t.Step != nil && trigger.IsCalledBy(t.Step) {
				return true
			}
		}
	}
	return false
}

func TestAPathFiresForTheFilesThatAKindWritesBeneathIt(t *testing.T) {
	// Each block is applied with 1 for "#", and planned with 2.
	for _, c := range []struct{ block, fired, spared string }{
		{block("process", "p", `command = ["/bin/run", "#"]`), "/etc/systemd/system", "/etc/systemd/system/q.service"},
		{block("process", "p", `command = ["/bin/run"]`, `schedule = "0#:00"`), "/etc/systemd/system/*.timer", "/etc/systemd/system/p.service"},
		{block("sysctl", "vm.swappiness", `value = "#"`), "/etc/sysctl.d", "/etc/systemd"},
		{block("kernel_module", "m#"), "/etc/modules-load.d", "/etc/sysctl.d"},
		{block("hostname", "web#"), "/etc/hostname", "/etc/hosts"},
		{block("repository", "r", `url = "https://example.org/#"`, `suites = ["a"]`, `components = ["b"]`), "/etc/apt", "/etc/apt/keyrings"},
	} {
		t.Run(c.fired, func(t *testing.T) {
			h := newTree(t)
			h.must(os.Mkdir(h.root+"/etc", 0o755))
			first, second := strings.ReplaceAll(c.block, "#", "1"), strings.ReplaceAll(c.block, "#", "2")
			equal(t, "the first apply fires", fires(h.plan(first), c.fired), "true")
			h.apply(first)
			equal(t, "no change fires", fires(h.plan(first), c.fired), "false")
			equal(t, "a change fires", fires(h.plan(second), c.fired), "true")
			equal(t, "a change fires "+c.spared, fires(h.plan(second), c.spared), "false")
			equal(t, "the removal fires", fires(h.plan(""), c.fired), "true")
		})
	}
}

func TestARepairFiresThePathOfAKindsFileOnlyIfItChangesThatFile(t *testing.T) {
	h := newBootedTree(t)
	scroll := in("a", block("process", "p", `command = ["/fake/run"]`), web(`reload_on = ["/etc/systemd/system"]`))
	h.apply(scroll)
	h.systemd.Run("systemctl", "stop", "p.service")
	p := h.plan(scroll)
	equal(t, "the steps", steps(p), "a !process:p")
	equal(t, "after a stop", due(p), "")
	h.write("/etc/systemd/system/p.service", "[Service]\nExecStart=/fake/run by hand\n")
	equal(t, "after an edit", due(h.plan(scroll)), "a reload [process:p]")
}

func TestOnlyAnotherGlyphsFileSavesAPathFromTheWarningThatItNeverFires(t *testing.T) {
	h := newTree(t)
	watcher := block("process", "w", `command = ["/bin/run"]`, `restart_on = ["/etc/systemd/system"]`)
	equal(t, "the warnings with another process", len(plan.Doubts(h.load(watcher+block("process", "p", `command = ["/bin/run"]`)), nil)), "0")
	says(t, fmt.Sprint(plan.Doubts(h.load(watcher), nil)), "never fires")
}
