package enginetest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"golem/apply"
	"golem/e2e/steady"
	"golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// strangersEdits are what golem edits in a file, and what others write to it while the leaf is at work.
var strangersEdits = []struct {
	name        string
	path, found string
	glyph       func(path string) *scrolls.Glyph
	his         func(now string) string
	want        string
}{
	{
		"a line", "/etc/hosts", "127.0.0.1 localhost\n",
		func(path string) *scrolls.Glyph { return applytest.LineGlyph(path, "10.0.0.5 db") },
		func(now string) string { return now + "10.0.0.6 his\n" },
		"127.0.0.1 localhost\n10.0.0.6 his\n",
	},
	{
		"a line that he wrote too", "/etc/hosts", "127.0.0.1 localhost\n",
		func(path string) *scrolls.Glyph { return applytest.LineGlyph(path, "10.0.0.5 db") },
		func(now string) string { return "10.0.0.5 db\n" + now },
		"10.0.0.5 db\n127.0.0.1 localhost\n",
	},
	{
		"a line in place of another", "/etc/conf", "a=1\nb=1\nc=1",
		func(path string) *scrolls.Glyph {
			return applytest.Glyph("line", scrolls.Attrs{"path": path, "line": "b=2", "match": "^b="})
		},
		func(now string) string { return strings.Replace(now, "a=1", "a=his", 1) },
		"a=his\nb=1\nc=1",
	},
	{
		"no line", "/etc/conf", "a\nb\nc\n",
		func(path string) *scrolls.Glyph {
			return applytest.Glyph("line", scrolls.Attrs{"path": path, "line": "b", "ensure": "absent"})
		},
		func(now string) string { return "his\n" + now },
		"his\na\nb\nc\n",
	},
	{
		"a region", "/etc/conf", "a\n",
		func(path string) *scrolls.Glyph {
			return applytest.Glyph("region", scrolls.Attrs{"path": path, "name": "n", "content": "x\ny\n"})
		},
		func(now string) string { return now + "his\n" },
		"a\nhis\n",
	},
	{
		"an entry", "/etc/conf.json", "{\n  \"a\": 1\n}\n",
		func(path string) *scrolls.Glyph {
			return applytest.Glyph("entry", scrolls.Attrs{"path": path, "key": "b", "value": "golem"})
		},
		func(now string) string { return strings.Replace(now, "\"a\": 1", "\"a\": \"his\"", 1) },
		"{\n  \"a\": \"his\"\n}\n",
	},
	{
		"a line in a new file", "/etc/new", "",
		func(path string) *scrolls.Glyph { return applytest.LineGlyph(path, "golem") },
		func(now string) string { return now + "his\n" },
		"his\n",
	},
}

// meets lets a stranger act whenever the check "meet" is made, which then fails.
func meets(h *applytest.UnitHost, does func()) *scrolls.Glyph {
	arrange := h.Arrange
	h.Arrange = func(on *host.Host) {
		arrange(on)
		exec := on.Exec
		on.Exec = func(ctx context.Context, c host.Command) (host.Output, error) {
			if c.Argv[0] != "meet" {
				return exec(ctx, c)
			}
			does()
			return host.Output{}, &host.CommandError{Argv: c.Argv, Code: 1, Err: errors.New("exit status 1")}
		}
	}
	return applytest.CommandCheck("meet")
}

// TestRollingBackAnEditPreservesOtherWritesToTheFile: whatever takes a leaf back, only golem's part goes.
func TestRollingBackAnEditPreservesOtherWritesToTheFile(t *testing.T) {
	ways := map[string]func(h *applytest.UnitHost, s *scrolls.Scroll, check *scrolls.Glyph, met *bool) error{
		"a failed check": func(h *applytest.UnitHost, s *scrolls.Scroll, check *scrolls.Glyph, met *bool) error {
			s.Leaves[0].Checks = []*scrolls.Glyph{check}
			r, err := h.Apply(s, "run")
			if err == nil && r.Outcome != apply.RolledBack {
				err = fmt.Errorf("outcome %s", r.Outcome)
			}
			return err
		},
		"an interrupt": func(h *applytest.UnitHost, s *scrolls.Scroll, check *scrolls.Glyph, met *bool) error {
			s.Leaves[0].Checks, s.Leaves[0].Policy.Retry.MaxAttempts = []*scrolls.Glyph{check}, 5
			ctx, cancel := context.WithCancel(context.Background())
			defer cancel()
			_, err := h.ApplyAs(ctx, apply.Options{Scroll: s, Lineage: "run", Tell: func(ev apply.Event) {
				if ev.Type == "retrying" {
					cancel()
				}
			}}, nil)
			if errors.Is(err, context.Canceled) {
				return nil
			}
			return fmt.Errorf("not interrupted: %w", err)
		},
		"a recovery": func(h *applytest.UnitHost, s *scrolls.Scroll, check *scrolls.Glyph, met *bool) error {
			s.Leaves[0].Checks = []*scrolls.Glyph{check}
			diesAt(h, s, met)
			return mustRecover(h, nil)
		},
		"nobody's confirmation": func(h *applytest.UnitHost, s *scrolls.Scroll, check *scrolls.Glyph, met *bool) error {
			if _, err := h.Unconfirmed(s, nil); err != nil {
				return err
			}
			_ = h.On(nil, func(o apply.Options) error {
				_, err := o.Host.Exec(context.Background(), host.Command{Argv: []string{"meet"}})
				return err
			})
			_, err := h.TakenBack(nil)
			return err
		},
	}
	for way, undo := range ways {
		for _, c := range strangersEdits {
			t.Run(way+"/"+c.name, func(t *testing.T) {
				h := applytest.NewUnitHost(t)
				if c.found != "" {
					h.WriteFile(t, c.path, c.found)
				}
				met := false
				check := meets(h, func() {
					if !met {
						h.WriteFile(t, c.path, c.his(h.ReadFile(t, c.path)))
					}
					met = true
				})
				leaf := applytest.LeafOf("a", c.glyph(c.path))
				leaf.Policy.Retry.MaxAttempts = 1
				if err := undo(h, applytest.ScrollOf(leaf), check, &met); err != nil || !met {
					t.Fatalf("met %v: %v", met, err)
				}
				if now := h.ReadFile(t, c.path); now != c.want {
					t.Errorf("it says\n%s\nwant\n%s", now, c.want)
				}
				if kept := h.Backups(t); len(kept) > 0 {
					t.Errorf("kept for nothing: %q", kept)
				}
				h.NoTemps(t)
				h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("a", c.glyph(c.path))))
				h.MustApply(t, nil)
				if data, _ := os.ReadFile(h.RootDir + c.path); string(data) != c.want {
					t.Errorf("after another run and destroy it says\n%s\nwant\n%s", data, c.want)
				}
			})
		}
	}
}

// diesAt applies a scroll and dies once the stranger was met.
func diesAt(h *applytest.UnitHost, s *scrolls.Scroll, met *bool) {
	died := errors.New("the journal's disk is gone")
	if _, err := h.ApplyWith(s, "run", func(string, string) error {
		if *met {
			return died
		}
		return nil
	}); !errors.Is(err, died) {
		h.T.Fatalf("it did not die: %v", err)
	}
}

func mustRecover(h *applytest.UnitHost, fault func(op, path string) error) error {
	return h.On(fault, func(o apply.Options) error {
		_, err := apply.Recover(context.Background(), o)
		return err
	})
}

// TestRecoveryOfAnEditedFileSurvivesACrashAtEveryStep kills the recovery before each of its changes: the next one
// takes off what is left of golem's part, and nothing twice.
func TestRecoveryOfAnEditedFileSurvivesACrashAtEveryStep(t *testing.T) {
	const every = 6
	for i, c := range strangersEdits {
		for _, names := range []int{1, 2} {
			if names == 2 && c.found == "" {
				continue
			}
			t.Run(fmt.Sprintf("%s, names %d", c.name, names), func(t *testing.T) {
				for n := range steady.Steps(t, 1+(i+3*names)%every, every) {
					h := applytest.NewUnitHost(t)
					if c.found != "" {
						h.WriteFile(t, c.path, c.found)
					}
					if names == 2 {
						if err := os.Link(h.RootDir+c.path, h.RootDir+c.path+".twin"); err != nil {
							t.Fatal(err)
						}
					}
					met := false
					check := meets(h, func() { h.WriteFile(t, c.path, c.his(h.ReadFile(t, c.path))); met = true })
					leaf := applytest.LeafOf("a", c.glyph(c.path))
					leaf.Policy.Retry.MaxAttempts, leaf.Checks = 1, []*scrolls.Glyph{check}
					diesAt(h, applytest.ScrollOf(leaf), &met)
					calls, where := 0, ""
					err := mustRecover(h, func(op, path string) error {
						if calls++; calls >= n {
							where += fmt.Sprintf(" %s %s", op, path)
							return errors.New("killed")
						}
						return nil
					})
					killed := where != ""
					if killed && err == nil && !strings.Contains(where, "journal") {
						t.Errorf("not killed at%s", where)
					}
					if err := mustRecover(h, nil); err != nil {
						t.Fatal(err)
					}
					if now := h.ReadFile(t, c.path); now != c.want {
						t.Fatalf("killed at%s, it says\n%s\nwant\n%s", where, now, c.want)
					}
					h.NoTemps(t)
					h.CheckJournal(t)
					if !killed {
						break
					}
				}
			})
		}
	}
}

// TestRecoveryRestoresAHardLinkedFileThatACrashLeftHalfWritten kills golem while it writes a file in its place, since that has
// another name: the file is whole again.
func TestRecoveryRestoresAHardLinkedFileThatACrashLeftHalfWritten(t *testing.T) {
	const found = "a\nb\nc\n"
	for _, op := range []string{"truncate", "utimens", "sync"} {
		h := applytest.NewUnitHost(t)
		h.WriteFile(t, "/etc/conf", found)
		if err := os.Link(h.RootDir+"/etc/conf", h.RootDir+"/etc/twin"); err != nil {
			t.Fatal(err)
		}
		s := applytest.ScrollOf(applytest.LeafOf("a", applytest.Glyph("line", scrolls.Attrs{"path": "/etc/conf", "line": "b", "ensure": "absent"})))
		died := false
		if _, err := h.ApplyWith(s, "run", func(now, path string) error {
			if died = died || now == op && path == "/etc/conf"; died {
				return errors.New("killed")
			}
			return nil
		}); err == nil && died {
			t.Errorf("%s: it did not die", op)
		}
		if err := mustRecover(h, nil); err != nil {
			t.Fatal(err)
		}
		if now := h.ReadFile(t, "/etc/twin"); died && now != found {
			t.Errorf("killed at %s, it says %q", op, now)
		}
	}
}

// TestAConcurrentWriteToAnEditedFileIsPreserved lets a stranger write to a file right before golem does, and between two
// tries: what he wrote stays in the file.
func TestAConcurrentWriteToAnEditedFileIsPreserved(t *testing.T) {
	for _, moment := range []string{"before the rename", "between two tries", "before the rename of the undo"} {
		h := applytest.NewUnitHost(t)
		h.WriteFile(t, "/etc/hosts", "127.0.0.1 localhost\n")
		renames := 0
		write := func() {
			if text := h.ReadFile(t, "/etc/hosts"); !strings.Contains(text, "his") {
				h.WriteFile(t, "/etc/hosts", text+"10.0.0.6 his\n")
			}
		}
		arrange := h.Arrange
		h.Arrange = func(on *host.Host) {
			arrange(on)
			on.Sleep = func(context.Context, time.Duration) error { write(); return nil }
		}
		r, err := h.ApplyWith(applytest.ScrollOf(applytest.LeafOf("a", applytest.LineGlyph("/etc/hosts", "10.0.0.5 db"), applytest.FileGlyph("/etc/last", "x"))), "run", func(op, path string) error {
			if op != "rename" {
				return nil
			}
			switch renames++; {
			case path == "/etc/last" && moment != "before the rename":
				if moment == "between two tries" {
					return unix.EBUSY
				}
				return unix.ENOSPC
			case renames == 1 && moment == "before the rename", renames > 2 && moment == "before the rename of the undo":
				write()
			}
			return nil
		})
		if err != nil || r.Outcome != apply.RolledBack {
			t.Errorf("%s: %s %v", moment, r.Outcome, err)
		}
		if now := h.ReadFile(t, "/etc/hosts"); now != "127.0.0.1 localhost\n10.0.0.6 his\n" {
			t.Errorf("%s: it says\n%s", moment, now)
		}
		h.NoTemps(t)
	}
}

// TestRollingBackAnEditPreservesAManualChmodOfTheFile: a mode is no part of an edit.
func TestRollingBackAnEditPreservesAManualChmodOfTheFile(t *testing.T) {
	h := applytest.NewUnitHost(t)
	h.WriteFile(t, "/etc/hosts", "127.0.0.1 localhost\n")
	leaf := applytest.LeafOf("a", applytest.LineGlyph("/etc/hosts", "10.0.0.5 db"))
	leaf.Policy.Retry.MaxAttempts = 1
	leaf.Checks = []*scrolls.Glyph{meets(h, func() { _ = os.Chmod(h.RootDir+"/etc/hosts", 0o600) })}
	if r, err := h.Apply(applytest.ScrollOf(leaf), "run"); err != nil || r.Outcome != apply.RolledBack {
		t.Fatalf("%s %v", r.Outcome, err)
	}
	st, err := os.Stat(h.RootDir + "/etc/hosts")
	if err != nil || st.Mode().Perm() != 0o600 || h.ReadFile(t, "/etc/hosts") != "127.0.0.1 localhost\n" {
		t.Errorf("%v, mode %v", err, st.Mode())
	}
}

// TestAPlanPredictsTheRecoveryOfAnEditedFile compares the plans before and after the recovery.
func TestAPlanPredictsTheRecoveryOfAnEditedFile(t *testing.T) {
	h := applytest.NewUnitHost(t)
	h.WriteFile(t, "/etc/hosts", "127.0.0.1 localhost\n")
	met := false
	leaf := applytest.LeafOf("a", applytest.LineGlyph("/etc/hosts", "10.0.0.5 db"))
	leaf.Checks = []*scrolls.Glyph{meets(h, func() { h.WriteFile(t, "/etc/hosts", h.ReadFile(t, "/etc/hosts")+"his\n"); met = true })}
	diesAt(h, applytest.ScrollOf(leaf), &met)
	tells := func() string {
		p, _, err := h.Planned(applytest.ScrollOf(applytest.LeafOf("a", applytest.FileGlyph("/etc/hosts", "x"))), "run")
		if err != nil {
			t.Fatal(err)
		}
		return string(host.Encode(p.Leaves[0].Turns[0].Changes))
	}
	before := tells()
	if err := mustRecover(h, nil); err != nil {
		t.Fatal(err)
	}
	if after := tells(); before != after {
		t.Errorf("before the recovery:\n%s\nafter it:\n%s", before, after)
	}
}

func TestNoScrollDeclaresAWholePathInWhichAnotherHasAnEdit(t *testing.T) {
	t.Parallel()
	h := applytest.HostWith(t, map[string]string{"/etc/conf": "found\n"})
	if r, err := h.Apply(applytest.Once(applytest.LineGlyph("/etc/conf", "theirs")), "other"); err != nil || r.Partial() {
		t.Fatalf("apply the edit: %v %+v", err, applytest.Failures(r))
	}
	for _, g := range []*scrolls.Glyph{
		applytest.FileGlyph("/etc/conf", "mine\n"),
		applytest.Glyph("file", scrolls.Attrs{"path": "/etc/conf", "ensure": "absent"}),
		applytest.Glyph("link", scrolls.Attrs{"path": "/etc/conf", "target": "elsewhere"}),
	} {
		if _, err := h.Apply(applytest.Once(g), "run"); err == nil {
			t.Errorf("golem applies %s with %v", g.Key, g.Attrs)
		}
		h.Content(t, "/etc/conf", "found\ntheirs\n")
	}
}
