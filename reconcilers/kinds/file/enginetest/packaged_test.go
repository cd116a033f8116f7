package enginetest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"golem/apply"
	"golem/apply/revisions"
	"golem/plan"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// toyGlyph declares something at a path of the toy, in one of the forms. value tells its versions apart.
func toyGlyph(form, path, value string) *scrolls.Glyph {
	a := scrolls.Attrs{"path": path}
	switch form {
	case "absent":
		return absent("file", path)
	case "file":
		a["content"], a["mode"] = "MODE="+value+"\n", "0600"
	case "link":
		a["target"] = "elsewhere-" + value
	case "mode":
		form, a["mode"] = "file", "0711"
	case "line":
		a["line"], a["match"] = "EXTRA="+value, "^EXTRA="
	case "region":
		a["name"], a["content"] = "golem", "REGION="+value+"\n"
	case "entry":
		a["format"], a["key"], a["value"] = "env", "MODE", value
	}
	return applytest.Glyph(form, a)
}

var (
	editForms    = []string{"line", "region", "entry"}
	contentForms = append([]string{"file", "absent"}, editForms...)
)

// twins are two hosts with the toy. golem only runs on the first.
type twins struct {
	t        *testing.T
	own, ref *toyHost
	scroll   func() *scrolls.Scroll
}

// newTwins installs the toy, lets something happen to both hosts, and applies one glyph.
func newTwins(t *testing.T, form, path string, before ...func(h *toyHost)) *twins {
	w := &twins{t: t, own: newToyHost(t), ref: newToyHost(t)}
	t.Cleanup(w.own.Remove)
	t.Cleanup(w.ref.Remove)
	w.both(upgrade)
	w.both(before...)
	w.scroll = func() *scrolls.Scroll { return applytest.ScrollOf(applytest.LeafOf("a", toyGlyph(form, path, "one"))) }
	w.apply()
	return w
}

func upgrade(h *toyHost) { h.upgrade() }
func purge(h *toyHost)   { h.remove(true) }

func (w *twins) both(events ...func(h *toyHost)) {
	for _, event := range events {
		event(w.own)
		event(w.ref)
	}
}

// run applies a scroll, and returns its plan on one line.
func (w *twins) run(s *scrolls.Scroll) string {
	text := applytest.PlanText(w.t, w.own.MustApply(w.t, s).Plan)
	w.t.Log(text)
	mustBeSettled(w.t, w.own.TempHost, s)
	return strings.Join(strings.Fields(text), " ")
}

func (w *twins) apply() string   { return w.run(w.scroll()) }
func (w *twins) destroy() string { return w.run(nil) }

// equal fails unless the hosts are equal, times included, except for some paths.
func (w *twins) equal(except ...string) {
	w.t.Helper()
	own, ref := w.own.print(true), w.ref.print(true)
	for _, path := range except {
		delete(own, path)
		delete(ref, path)
	}
	if diff := applytest.Compare(ref, own); diff != "" {
		w.t.Errorf("the host differs from its twin:\n%s", diff)
	}
}

// blamesPackage fails unless a plan says something, and blames no person.
func (w *twins) blamesPackage(text string, wants ...string) {
	w.t.Helper()
	applytest.Says(w.t, text, wants...)
	if strings.Contains(text, "by hand") {
		w.t.Errorf("the plan blames a person:\n%s", text)
	}
}

// withoutNotes applies the first scroll as a released golem did, which knew nothing of packages.
func withoutNotes(h *toyHost) { h.drop("/var/lib/dpkg/status") }

func eachForm(t *testing.T, forms []string, test func(t *testing.T, form string)) {
	for _, form := range forms {
		t.Run(form, func(t *testing.T) { test(t, form) })
	}
}

func TestAnUndoKeepsAProgramThatItsPackageUpgraded(t *testing.T) {
	eachForm(t, append([]string{"link", "mode"}, contentForms...), func(t *testing.T, form string) {
		for _, before := range [][]func(*toyHost){nil, {withoutNotes}} {
			w := newTwins(t, form, toyProgram, before...)
			w.both(upgrade)
			w.blamesPackage(w.destroy(), "left as it is: it is the file of toy 2 now")
			w.equal()
		}
	})
}

func TestDestroyRestoresTheUpgradedProgramAfterADriftRepairOverwroteIt(t *testing.T) {
	eachForm(t, append([]string{"link", "mode"}, contentForms...), func(t *testing.T, form string) {
		for _, before := range [][]func(*toyHost){nil, {withoutNotes}} {
			w := newTwins(t, form, toyProgram, before...)
			w.both(upgrade)
			w.blamesPackage(w.apply(), "by toy 2; that file is the original from now on")
			w.destroy()
			w.equal()
		}
	})
}

func TestDestroyRestoresTheUpgradedProgramAfterAChangedGlyphOverwroteIt(t *testing.T) {
	eachForm(t, []string{"file", "link", "line", "region", "entry"}, func(t *testing.T, form string) {
		w := newTwins(t, form, toyProgram)
		w.both(upgrade)
		w.blamesPackage(w.run(applytest.ScrollOf(applytest.LeafOf("a", toyGlyph(form, toyProgram, "two")))), "replaced by toy 2")
		w.destroy()
		w.equal()
	})
}

func TestAnUndoKeepsALinkThatItsPackageUpgraded(t *testing.T) {
	eachForm(t, []string{"file", "link", "absent"}, func(t *testing.T, form string) {
		w := newTwins(t, form, toyLink)
		w.both(upgrade)
		w.blamesPackage(w.apply(), "by toy 2")
		w.both(upgrade)
		w.blamesPackage(w.destroy(), "it is the link of toy 3 now")
		w.equal()
	})
}

func TestAnUndoLeavesALineThatTheNewVersionShips(t *testing.T) {
	w := newTwins(t, "line", toyProgram)
	w.both(func(h *toyHost) { h.install(map[string]string{toyProgram: "VERSION=2\nEXTRA=one\n"}) })
	w.destroy()
	w.equal()
}

func TestAnUndoKeepsAnUpgradedProgramThatSomebodyPatched(t *testing.T) {
	eachForm(t, contentForms, func(t *testing.T, form string) {
		w := newTwins(t, form, toyProgram)
		w.both(upgrade, func(h *toyHost) { h.edit(toyProgram, "PATCHED=1") })
		applytest.Says(t, w.destroy(), "left as it is: toy 2 has replaced it, and it was changed since")
		mustEqual(t, w.ref.print(false), w.own.print(false))
	})
}

func TestDriftNamesThePackageThatCausedIt(t *testing.T) {
	w := newTwins(t, "file", toyProgram)
	drift := func() string {
		p, _, err := w.own.Planned(w.scroll(), "run")
		if err != nil {
			t.Fatal(err)
		}
		return plan.CompareDrift(p, nil).Moved[0].Found
	}
	w.own.edit(toyProgram, "mine")
	applytest.Says(t, drift(), "changed by hand")
	w.both(upgrade)
	w.blamesPackage(drift(), "replaced by toy 2")
	w.both(purge)
	w.blamesPackage(drift(), "removed with the package toy 1")
}

func TestAnUneditedConffileComesBackAsTheInstalledVersionShipsIt(t *testing.T) {
	eachForm(t, contentForms, func(t *testing.T, form string) {
		for path, dist := range map[string]string{toyConffile: ".dpkg-dist", toyUcf: ".ucf-dist"} {
			if form == "absent" && path == toyUcf {
				continue // ucf puts nothing beside a deleted file: see TestAnUndoMentionsANewerConffileThatIsNotOnTheHost
			}
			w := newTwins(t, form, path)
			w.both(upgrade)
			w.run(applytest.ScrollOf(applytest.LeafOf("a", toyGlyph(form, path, "two"))))
			w.both(upgrade)
			w.blamesPackage(w.destroy(), "the file of toy 3 takes its place, moved from "+path+dist)
			w.equal()
		}
	})
}

func TestAnUndoInstallsTheConffileOfAPackageThatWasInstalledLater(t *testing.T) {
	eachForm(t, []string{"file", "line"}, func(t *testing.T, form string) {
		w := newTwins(t, "line", toyDefaults, purge)
		w.run(applytest.ScrollOf(applytest.LeafOf("a", applytest.FileGlyph(toyUcf, "x\n"), toyGlyph(form, toyConffile, "one"))))
		w.both(upgrade)
		w.own.must(os.Chmod(w.own.RootDir+toyConffile+".dpkg-dist", 0o644)) // dpkg gave it the mode of golem's file
		w.destroy()
		w.equal()
	})
}

func TestAnUndoRestoresAHandEditedConffileAndMentionsTheDpkgDistFile(t *testing.T) {
	eachForm(t, contentForms, func(t *testing.T, form string) {
		w := newTwins(t, form, toyConffile, func(h *toyHost) { h.edit(toyConffile, "MINE=1") })
		w.both(upgrade)
		applytest.Says(t, w.destroy(), "the file of toy 2 stays beside it, in /etc/toy.conf.dpkg-dist")
		w.own.Content(t, toyConffile, w.ref.read(toyConffile))
		w.own.Content(t, toyConffile+".dpkg-dist", toyFiles(2)[toyConffile])
	})
}

// Nobody knows any more whether the original had been edited.
func TestAnUndoRestoresAConffileSavedByAnOlderGolemAndMentionsTheDpkgDistFile(t *testing.T) {
	eachForm(t, contentForms, func(t *testing.T, form string) {
		w := newTwins(t, form, toyConffile, withoutNotes)
		w.both(upgrade)
		applytest.Says(t, w.destroy(), "the file of toy 2 stays beside it, in /etc/toy.conf.dpkg-dist")
		w.own.Content(t, toyConffile, toyFiles(1)[toyConffile])
	})
}

func TestChangingAFileAppliedByAnOlderGolemRecordsItsPackage(t *testing.T) {
	w := newTwins(t, "file", toyConffile, withoutNotes)
	w.own.save()
	w.run(applytest.ScrollOf(applytest.LeafOf("a", toyGlyph("file", toyConffile, "two"))))
	w.both(upgrade)
	w.destroy()
	w.equal()
}

func TestAnUndoMentionsANewerConffileThatIsNotOnTheHost(t *testing.T) {
	w := newTwins(t, "absent", toyUcf)
	w.both(upgrade)
	applytest.Says(t, w.destroy(), "the original comes back", "toy 2 ships another version, which is not on this host")
	w.own.Content(t, toyUcf, toyFiles(1)[toyUcf])
}

func TestAnUndoBacksUpAPurgedPackagesFileInsteadOfRestoringIt(t *testing.T) {
	eachForm(t, []string{"absent", "file"}, func(t *testing.T, form string) {
		for _, path := range []string{toyConffile, toyUcf, toyProgram} {
			w := newTwins(t, form, path)
			w.both(purge)
			w.blamesPackage(w.destroy(), "nothing comes back: toy is no longer installed; the original is kept as a backup")
			w.equal()
			if kept := w.own.Backups(t); !slices.Equal(kept, []string{toyFiles(1)[path]}) {
				t.Errorf("the backups are %q", kept)
			}
		}
	})
}

// dpkg's log has the removal, and the file's path has the package's name.
func TestAFileSavedByAnOlderGolemIsBackedUpNotRestoredIfItsPackageIsGone(t *testing.T) {
	eachForm(t, []string{"absent", "file"}, func(t *testing.T, form string) {
		for _, path := range []string{toyConffile, toyProgram} {
			w := newTwins(t, form, path, withoutNotes)
			w.both(purge)
			w.blamesPackage(w.destroy(), "nothing comes back: toy is no longer installed; the original is kept as a backup")
			w.equal()
		}
	})
}

func TestAnUndoRestoresAnUnpackagedFileThatIsNamedAfterAPurgedPackage(t *testing.T) {
	w := newTwins(t, "absent", toyDefaults)
	w.both(purge)
	w.destroy()
	w.equal()
}

func TestAnUndoRestoresAConffileWhosePackageWasRemovedButNotPurged(t *testing.T) {
	w := newTwins(t, "absent", toyConffile)
	w.both(func(h *toyHost) { h.remove(false) })
	w.destroy()
	w.equal()
}

func TestARepairSaysThatThePackageDroppedTheFile(t *testing.T) {
	eachForm(t, append([]string{"file"}, editForms...), func(t *testing.T, form string) {
		for cause, before := range map[string][]func(*toyHost){"toy 2": nil, "its package": {withoutNotes}} {
			w := newTwins(t, form, toyConffile, before...)
			w.both(func(h *toyHost) { h.upgrade(toyConffile) })
			w.blamesPackage(w.apply(), "dropped by "+cause, "/etc/toy.conf.dpkg-bak stays", "Check that a program still reads it")
			w.destroy()
			w.equal(toyConffile + ".dpkg-bak")
		}
	})
}

func TestAnUndoLeavesAPathThatWasDivertedSince(t *testing.T) {
	w := newTwins(t, "file", toyProgram)
	w.both(func(h *toyHost) {
		h.WriteFile(t, "/var/lib/dpkg/diversions", "/bin/toy\n/bin/toy.real\n:\n")
		h.must(os.Rename(h.RootDir+toyProgram, h.RootDir+toyProgram+".real"))
		h.put(toyProgram, "a wrapper\n", 0o755)
	})
	w.blamesPackage(w.destroy(), "left as it is: the file of toy is diverted to /bin/toy.real now")
	w.equal(toyProgram + ".real")
}

func TestAnUndoKeepsADivertedFileThatItsPackageUpgraded(t *testing.T) {
	const place = toyProgram + ".real"
	divert := func(h *toyHost) {
		h.WriteFile(t, "/var/lib/dpkg/diversions", "/bin/toy\n/bin/toy.real\n:\n")
		h.must(os.Rename(h.RootDir+toyProgram, h.RootDir+place))
	}
	w := newTwins(t, "file", place, divert)
	w.both(upgrade, divert)
	w.blamesPackage(w.destroy(), "it is the file of toy 2 now")
	w.equal()
}

func TestAFileStaysManagedAfterItWasMovedAndReplacedByALink(t *testing.T) {
	eachForm(t, append([]string{"file", "mode"}, editForms...), func(t *testing.T, form string) {
		for _, applies := range []bool{false, true} {
			w := newTwins(t, form, toyDefaults)
			w.both((*toyHost).moveDefaults)
			if applies {
				moved := w.own.print(true)
				w.blamesPackage(w.apply(), "the file has moved from /etc/default/toy to /etc/toy.defaults; its original moves")
				mustEqual(t, moved, w.own.print(true))
			}
			w.blamesPackage(w.destroy())
			w.equal()
			if snap := w.own.Snapshot(t); len(snap.Records)+len(snap.Applied)+len(w.own.Backups(t)) > 0 {
				t.Errorf("the journal has %v, %v and the backups %q", snap.Records, snap.Applied, w.own.Backups(t))
			}
			w.own.CheckJournal(t)
		}
	})
}

func TestEditsFromSeveralScrollsAreUndoneAfterTheirFileHasMoved(t *testing.T) {
	w := newTwins(t, "entry", toyDefaults)
	w.scroll = func() *scrolls.Scroll {
		return applytest.ScrollOf(applytest.LeafOf("a", toyGlyph("entry", toyDefaults, "one")), applytest.LeafOf("b", toyGlyph("line", toyDefaults, "one")))
	}
	w.apply()
	other := func(s *scrolls.Scroll) {
		if r, err := w.own.Apply(s, "other"); err != nil || r.Partial() {
			t.Fatalf("the other scroll: %v %+v", err, applytest.Failures(r))
		}
	}
	other(applytest.ScrollOf(applytest.LeafOf("a", toyGlyph("region", toyDefaults, "one"))))
	w.both((*toyHost).moveDefaults)
	w.blamesPackage(w.apply())
	other(nil)
	w.blamesPackage(w.destroy())
	w.equal()
}

func TestAnUndoDoesNotFollowALinkToAManualCopyOfTheFile(t *testing.T) {
	w := newTwins(t, "file", toyDefaults)
	w.own.WriteFile(t, "/srv/copy", w.own.read(toyDefaults))
	w.own.must(os.Remove(w.own.RootDir+toyDefaults), os.Symlink("../../srv/copy", w.own.RootDir+toyDefaults))
	w.destroy()
	w.own.Content(t, "/srv/copy", "MODE=one\n")
	w.equal("/srv", "/srv/copy")
}

func TestAFailedApplyRestoresTheDpkgDistFile(t *testing.T) {
	eachForm(t, []string{"file", "absent", "line"}, func(t *testing.T, form string) {
		w := newTwins(t, form, toyConffile)
		w.both(upgrade)
		before := w.own.print(true)
		failing := applytest.Leaves([]*scrolls.Glyph{applytest.FileGlyph("/etc/new", "x\n")})
		r, err := w.own.ApplyWith(failing, "run", func(op, path string) error {
			if op == "create" && path == "/etc/new" {
				return errors.New("no room")
			}
			return nil
		})
		if err != nil || applytest.OutcomesOf(r) != "a rolled_back" {
			t.Fatalf("the leaf does not fail: %v %s", err, applytest.OutcomesOf(r))
		}
		mustEqual(t, before, w.own.print(true))
		w.destroy()
		w.equal()
	})
}

func TestAnUndoOnlyRestoresTheConffileThatItsPlanShowed(t *testing.T) {
	destroyAfter := func(w *twins, meanwhile func(h *toyHost)) string {
		approve := func(*plan.Plan) (bool, error) {
			meanwhile(w.own)
			return true, nil
		}
		r, err := w.own.ApplyAs(context.Background(), apply.Options{Lineage: "run", Approve: approve}, nil)
		return fmt.Sprint(err, applytest.Failures(r))
	}
	w := newTwins(t, "file", toyConffile)
	w.both(upgrade)
	applytest.Says(t, destroyAfter(w, func(h *toyHost) { h.drop(toyConffile + ".dpkg-dist") }), "plan again")
	w.own.Content(t, toyConffile, "MODE=one\n")

	w = newTwins(t, "line", toyConffile)
	destroyAfter(w, upgrade)
	w.own.Content(t, toyConffile+".dpkg-dist", toyFiles(2)[toyConffile])
}

func TestASecondDestroyAfterARollbackStillRestoresTheUpgradedConffile(t *testing.T) {
	w := newTwins(t, "file", toyConffile)
	w.both(upgrade)
	w.destroy()
	r, err := w.own.ApplyAs(context.Background(), apply.Options{Lineage: "run", Back: &revisions.Back{}}, nil)
	if err != nil || r.Partial() {
		t.Fatalf("rollback: %v %+v", err, applytest.Failures(r))
	}
	w.own.Content(t, toyConffile, "MODE=one\n")
	w.destroy()
	w.equal()
}

// A list that cannot be read fails every turn that asks for it.
func TestNewFilesDoNotRequireReadingPackageFileLists(t *testing.T) {
	w := newTwins(t, "file", toyConffile)
	w.own.must(os.Mkdir(w.own.RootDir+"/var/lib/dpkg/info/unreadable.list", 0o755))
	for _, value := range []string{"one", "two"} {
		w.run(applytest.ScrollOf(applytest.LeafOf("a", toyGlyph("file", "/etc/own", value), toyGlyph("line", "/usr/own", value))))
	}
	w.destroy()
	if _, err := w.own.Apply(applytest.ScrollOf(applytest.LeafOf("a", toyGlyph("file", toyProgram, "one"))), "run"); err == nil {
		t.Error("the file of a package needs no list, either")
	}
}
