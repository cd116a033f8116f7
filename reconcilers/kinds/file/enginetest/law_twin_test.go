package enginetest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"golem/apply"
	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
	"golem/state"
)

// A life is what happens to two hosts with the toy. golem only runs on the first.
type life struct {
	t        *rapid.T
	own, ref *toyHost
	forms    map[string]string // what the scroll declares at each path
	said     string            // all plans that were approved
	edited   bool              // a person has edited a file
	// unseen has the paths that the toy did not ship at some apply. It may come and go there without a trace.
	unseen map[string]bool
}

// formsAt returns the forms that a scroll may declare at a path.
func formsAt(path string) []string {
	switch path {
	case toyLink:
		return []string{"file", "link", "absent"}
	case toyProgram:
		return append([]string{"link"}, contentForms...)
	case toyDefaults:
		return append([]string{"file"}, editForms...)
	}
	return contentForms
}

// drawScroll draws the values of the glyphs, and leaves some out.
func (l *life) drawScroll() *scrolls.Scroll {
	leaves := make([][]*scrolls.Glyph, 2)
	for i, path := range slices.Sorted(maps.Keys(l.forms)) {
		if value := rapid.SampledFrom([]string{"one", "one", "two", ""}).Draw(l.t, "value of "+path); value != "" {
			leaves[i%2] = append(leaves[i%2], toyGlyph(l.forms[path], path, value))
		}
	}
	return applytest.Leaves(leaves...)
}

// run applies a scroll, and dies at its n-th change; with 0 at none.
func (l *life) run(s *scrolls.Scroll, n int) {
	own, err := host.OpenHost(l.own.RootDir)
	l.own.must(err)
	calls, armed := 0, false
	strike := func(op string) error {
		if calls++; armed && calls == n {
			panic(applytest.Death{At: op})
		}
		return nil
	}
	own.Fault = func(op, _ string) error { return strike(op) }
	options := state.Options{Root: l.own.RootDir, LockTimeout: 10 * time.Second, Fault: strike}
	journal, err := state.Open(filepath.Join(l.own.Dir, "journal", "planroom.db"), options)
	l.own.must(err)
	calls, armed = 0, true
	defer func() {
		armed = false
		why := recover()
		_ = errors.Join(journal.Close(), own.Close()) // as the kernel does
		if _, ours := why.(applytest.Death); why != nil && !ours {
			panic(why)
		}
	}()
	approve := func(p *plan.Plan) (bool, error) {
		text := applytest.PlanText(l.t, p)
		l.t.Log(applytest.Changes(&apply.Report{Plan: p}))
		l.checkBlame(p)
		l.said += strings.Join(strings.Fields(text), " ") + "\n"
		return true, nil
	}
	r, err := apply.Run(context.Background(), apply.Options{
		Scroll: s, Lineage: "run", Journal: journal, Host: own, HostName: "law", Destroy: s == nil, Approve: approve,
	})
	if err != nil || r.Partial() {
		l.t.Fatalf("apply %s: %v %+v", applytest.Describe(s), err, applytest.Failures(r))
	}
}

// apply applies a scroll to its end, perhaps after a crash.
func (l *life) apply(s *scrolls.Scroll) {
	if rapid.Bool().Draw(l.t, "crashes") {
		l.run(s, rapid.IntRange(1, 40).Draw(l.t, "crashes at"))
	}
	l.run(s, 0)
	mustBeSettled(l.t, l.own.TempHost, s)
	for _, path := range toyPaths {
		l.unseen[path] = l.unseen[path] || l.own.ships[path] == ""
	}
}

// checkBlame fails if a plan says "by hand" of what only dpkg did.
func (l *life) checkBlame(p *plan.Plan) {
	for _, c := range p.Changes() {
		path := strings.Split(string(c.Key), ":")[1]
		if strings.Contains(c.Reason, "by hand") && !l.edited && !l.unseen[path] {
			l.t.Fatalf("the plan blames a person, and there was none: %s %s", c.Key, c.Reason)
		}
	}
}

// happen draws one event, for both hosts. People only edit where golem would keep their lines.
func (l *life) happen(managed bool) {
	var event func(h *toyHost)
	switch rapid.SampledFrom([]string{"upgrade", "upgrade", "upgrade", "remove", "purge", "move", "edit"}).Draw(l.t, "event") {
	case "upgrade":
		files := toyFiles(l.own.version + 1)
		for _, path := range toyPaths {
			fate := rapid.SampledFrom([]string{"changed", "changed", "same", "dropped"}).Draw(l.t, path)
			if old, ships := l.own.ships[path]; fate == "same" && ships {
				files[path] = old
			} else if fate == "dropped" {
				delete(files, path)
			}
		}
		event = func(h *toyHost) { h.install(files) }
	case "remove":
		event = func(h *toyHost) { h.remove(false) }
	case "purge":
		event = purge
	case "move":
		event = (*toyHost).moveDefaults
	case "edit":
		path := rapid.SampledFrom([]string{toyProgram, toyConffile, toyUcf, toyDefaults}).Draw(l.t, "edited")
		if l.ref.read(path) == "" || (managed && !slices.Contains(editForms, l.forms[path])) {
			return
		}
		line := fmt.Sprint("MINE_", l.own.version, "=1")
		event, l.edited = func(h *toyHost) { h.edit(path, line) }, true
	}
	event(l.own)
	event(l.ref)
}

// isNamed reports whether a plan said that a path will differ from the twin's, or a backup has the twin's bytes of a file
// that dpkg put aside.
func (l *life) isNamed(path string) bool {
	if _, declared := l.forms[path]; !declared {
		return strings.Contains(l.said, path+" ") || slices.Contains(l.own.Backups(l.t), l.ref.read(path))
	}
	if l.edited && strings.Contains(l.said, "stays beside it, in "+path+".") {
		return true
	}
	mayBeLost := path == toyUcf || (path == toyProgram && l.edited)
	return mayBeLost && strings.Contains(l.said, "not on this host")
}

// contentsOf returns a host's fingerprint. dpkg gives a configuration file the mode of the one that it finds, so that of
// golem's file may outlast it.
func contentsOf(h *toyHost) map[string]string {
	all := h.print(false)
	for path, text := range all {
		if strings.HasPrefix(path, toyConffile) || strings.HasPrefix(path, toyUcf) {
			_, all[path], _ = strings.Cut(text, " owner ")
		}
	}
	return all
}

// After a destroy, the host equals its twin, except for what the plans named.
func TestLawDestroyLeavesPackagedFilesAsOnAHostWithoutGolem(t *testing.T) {
	applytest.TryLaw(t, 12, func(t *rapid.T) {
		l := &life{t: t, own: newToyHost(t), ref: newToyHost(t), forms: map[string]string{}, unseen: map[string]bool{}}
		defer l.own.Remove()
		defer l.ref.Remove()
		for _, path := range append([]string{toyDefaults}, toyPaths...) {
			l.forms[path] = rapid.SampledFrom(formsAt(path)).Draw(t, "form of "+path)
		}
		upgrade(l.own)
		upgrade(l.ref)
		for range rapid.IntRange(0, 2).Draw(t, "events before") {
			l.happen(false)
		}
		for range rapid.IntRange(1, 3).Draw(t, "applies") {
			l.apply(l.drawScroll())
			for range rapid.IntRange(1, 3).Draw(t, "events") {
				l.happen(true)
			}
		}
		l.apply(nil)
		own, ref := contentsOf(l.own), contentsOf(l.ref)
		for _, path := range slices.Concat(slices.Collect(maps.Keys(own)), slices.Collect(maps.Keys(ref))) {
			if own[path] != ref[path] && l.isNamed(path) {
				delete(own, path)
				delete(ref, path)
			}
		}
		mustEqual(t, ref, own)
		l.own.NoTemps(t)
		l.own.CheckJournal(t)
	})
}
