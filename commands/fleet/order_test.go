package fleet

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"golem/commands/fleet/rollout"
	"golem/e2e/steady"
	"golem/internal/phrases"
	"golem/scrolls"
)

// drawInventory draws groups that need earlier ones, and hosts that are in any of them.
func drawInventory(t *rapid.T, path string) *scrolls.Inventory {
	groups := []string{`"a"`, `"b"`, `"c"`, `"d"`}
	some := func(of []string, label string) string {
		return strings.Join(slices.DeleteFunc(slices.Clone(of), func(string) bool { return rapid.IntRange(0, 2).Draw(t, label) > 0 }), ", ")
	}
	var text strings.Builder
	for i, name := range groups {
		fmt.Fprintf(&text, "group %s { needs = [%s] }\n", name, some(groups[:i], "needs"))
	}
	for i := range rapid.IntRange(1, 6).Draw(t, "hosts") {
		fmt.Fprintf(&text, "host \"h%d\" { groups = [%s] }\n", i, some(groups, "groups"))
	}
	if err := os.WriteFile(path, []byte(text.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	inventory, err := ReadInventory(context.Background(), path)
	if err != nil {
		t.Fatal(err)
	}
	return inventory
}

// needs reports whether a host needs another, directly or through other hosts.
func needs(p, other *hostRun, all []*hostRun, seen map[*hostRun]bool) bool {
	seen[p] = true
	return slices.ContainsFunc(all, func(next *hostRun) bool {
		direct := slices.ContainsFunc(p.InventoryEntry.Rollout.Needs, func(g string) bool { return slices.Contains(next.InventoryEntry.Groups, g) })
		return direct && (next == other || (!seen[next] && needs(next, other, all, seen)))
	})
}

func TestLawAHostComesAfterThoseThatItNeedsAndIsUndoneBeforeThem(t *testing.T) {
	t.Cleanup(steady.Cases(100, 1000))
	path := filepath.Join(t.TempDir(), scrolls.InventoryFile)
	rapid.Check(t, func(t *rapid.T) {
		hosts, err := SelectHosts([]string{"@all"}, drawInventory(t, path), false)
		if err != nil {
			t.Fatal(err)
		}
		var parts []*hostRun
		for _, h := range hosts {
			parts = append(parts, &hostRun{Host: h})
		}
		undoes := rapid.Bool().Draw(t, "undoes")
		order := rollout.NewOrder(parts, (*hostRun).member, Command{Words: []string{"destroy"}, IsUndo: undoes}.direction())
		stageOf := func(p *hostRun) int {
			return slices.IndexFunc(order.Stages(), func(stage []*hostRun) bool { return slices.Contains(stage, p) })
		}
		for _, p := range parts {
			for _, other := range parts {
				waits := needs(p, other, parts, map[*hostRun]bool{}) && !needs(other, p, parts, map[*hostRun]bool{})
				first, then := other, p
				if undoes {
					first, then = p, other
				}
				if waits && stageOf(first) >= stageOf(then) {
					t.Fatalf("%s does not come before %s", first.Name, then.Name)
				}
				if waits != (order.Needs(p, other) && !order.Needs(other, p)) {
					t.Fatalf("a failure of %s skips %s: %v", first.Name, then.Name, !waits)
				}
			}
		}
	})
}

func TestAHostsOwnCommandReplacesThoseOfItsGroups(t *testing.T) {
	path := filepath.Join(t.TempDir(), scrolls.InventoryFile)
	const text = `group "all" { after = ["unmute"] }
group "web" { after = ["lb", "in"] }
host "both" { groups = ["web"] }
host "own" { after = ["mine"] }
host "none" { after = [] }
`
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	inventory, err := ReadInventory(t.Context(), path)
	if err != nil {
		t.Fatal(err)
	}
	for host, want := range map[string]string{"both": "[[lb in] [unmute]]", "own": "[[mine]]", "none": "[]"} {
		if got := fmt.Sprint(inventory.Member(host).Rollout.After); got != want {
			t.Errorf("after %s runs %s, want %s", host, got, want)
		}
	}
}

func TestAHangingBeforeCommandFailsItsHost(t *testing.T) {
	defer func(limit time.Duration) { hookTimeout = limit }(hookTimeout)
	hookTimeout = 50 * time.Millisecond
	f := &Fleet{Command: Command{Quiet: true}}
	f.progress = newProgressView(f)
	p := &hostRun{Host: &Host{InventoryEntry: &scrolls.Member{Rollout: scrolls.Rollout{Before: [][]string{{"sleep", "60"}}}}}}
	err := hookRunner{f}.RunBefore(t.Context(), p)
	if !strings.Contains(fmt.Sprint(err), "before: run sleep: still running after") || !strings.Contains(phrases.HintOf(err), "counts as drained") {
		t.Errorf("error: %v; hint: %s", err, phrases.HintOf(err))
	}
}
