package enginetest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"golem/apply"
	"golem/reconcilers/host"
	"golem/reconcilers/host/linux"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

func TestRecursiveSetsAndRestoresTheOwnersAndModesOfAllPaths(t *testing.T) {
	s := newSite(t, "mkfifo pipe; echo >mine; chmod 700 mine")
	was := s.print()
	applytest.Says(t, s.apply(app), "directory:/srv/app:recursive change 5 paths beneath it: owner 1001, group 1002, mode 0750, file_mode 0640")
	s.has(". 750 1001:1002", "in 750 1001:1002", "in/data 640 1001:1002", "run 750 1001:1002", "mine 750 1001:1002", "pipe 644 1001:1002")
	applytest.Says(t, s.destroy(), "the original owner and mode of 5 paths")
	s.same("after the destroy", was)
}

func TestRecursiveOwnersAndModesDoNotDependOnPreviouslyAppliedScrolls(t *testing.T) {
	versions := []string{
		app,
		"directory \"/srv/app\" {\nfile_mode = \"0755\"\nrecursive = true\n}",
		"directory \"/srv/app\" {\nfile_mode = \"0644\"\nowner = \"9\"\nrecursive = true\n}",
		"directory \"/srv/app\" {\ngroup = \"9\"\nrecursive = true\n}",
		"directory \"/srv/app\" {\nmode = \"2770\"\nrecursive = true\n}",
		"directory \"/srv/app\" {\nowner = \"9\"\n}",
	}
	fresh := func() *site {
		s := newSite(t, "cp run setuid; chmod 4755 setuid")
		s.giveCapability("run")
		return s
	}
	s := fresh()
	for _, version := range versions {
		alone := fresh()
		alone.apply(version)
		s.apply(version)
		if diff := applytest.Compare(alone.Fingerprint(t, false), s.Fingerprint(t, false)); diff != "" {
			t.Fatalf("%s\n%s", version, diff)
		}
	}
}

func TestDestroyRestoresTheOriginalOwnersAndModesEvenAfterARepair(t *testing.T) {
	s := newSite(t, "echo >right; chown 1001:1002 right; chmod 640 right")
	s.apply(app)
	s.sh("chown 5 in/data right; chmod 666 right; echo >new; chown 6:6 new")
	applytest.Says(t, s.apply(app), "repair 3 paths not as declared: new, right, in/data")
	s.has("in/data 640 1001:1002", "right 640 1001:1002", "new 640 1001:1002")
	s.sh("chmod +x new")
	s.apply(app)
	s.has("new 750 1001:1002")
	s.destroy()
	s.has("in/data 600 7:8", "right 640 1001:1002", "new 644 6:6")
}

func TestSymlinksAreNotFollowedAndFilesWithOutsideHardLinksAreSkipped(t *testing.T) {
	s := newSite(t, `ln -s ../outside/secret file; ln -s ../outside dir; ln -s nowhere dangling; ln -s . loop
		ln ../outside/secret hard; ln in/data twin; mknod null c 1 3`)
	was := s.print()
	applytest.Says(t, s.apply(app), "skips files with a name elsewhere (hard links): hard;", "skips devices: null", "4 links not followed")
	s.has("../outside 755 0:0", "../outside/secret 600 0:0", "null 644 0:0", "file 777 1001:1002", "twin 640 1001:1002")
	s.destroy()
	s.same("after the destroy", was)
}

func TestNoMountIsCrossed(t *testing.T) {
	s := newSite(t, "mkdir disk bound; touch file")
	mount := func(source, name, fstype string, flags uintptr) {
		at := s.RootDir + "/srv/app/" + name
		if err := linux.Mount(source, at, fstype, flags, ""); err != nil {
			t.Skip("cannot mount: ", err)
		}
		t.Cleanup(func() {
			if err := unix.Unmount(at, 0); err != nil {
				t.Error(err)
			}
		})
	}
	const bind = 0x1000 // MS_BIND
	mount("tmpfs", "disk", "tmpfs", 0)
	mount(s.RootDir+"/srv/outside", "bound", "", bind)
	mount(s.RootDir+"/srv/outside/secret", "file", "", bind)
	s.sh("touch disk/x")
	applytest.Says(t, s.apply(app), "skips what is mounted: bound, disk, file")
	s.has("disk 1777 0:0", "disk/x 644 0:0", "../outside 755 0:0", "../outside/secret 600 0:0")
	s.sh("mkdir ../other; touch ../other/data; chown 1001:1002 ../other/data")
	mount(s.RootDir+"/srv/other", "in", "", bind)
	applytest.Says(t, s.destroy(), "skips what is mounted: bound, disk, file and 1 more")
	s.has("../other/data 644 1001:1002", "run 755 0:0")
}

func TestPrivilegesAreOnlyRestoredToUnchangedFiles(t *testing.T) {
	s := newSite(t, "cp run setuid; cp run rewritten; chmod 6755 setuid rewritten")
	s.giveCapability("run")
	s.giveCapability("rewritten")
	applytest.Says(t, s.apply("directory \"/srv/app\" {\nowner = \"1001\"\nrecursive = true\n}"),
		"clears the setuid or setgid bit or the capabilities of rewritten, run, setuid")
	s.has("setuid 755 1001:0", "run 755 1001:0")
	s.sh("echo theirs >>rewritten; chmod 4600 in/data")
	applytest.Says(t, s.destroy(), "does not restore the setuid or setgid bit or the capabilities of rewritten")
	s.has("setuid 6755 0:0", "run 755 0:0 capable", "rewritten 755 0:0", "in/data 600 7:8")
}

func TestTheUndoHandlesAddedRemovedAndReplacedPaths(t *testing.T) {
	s := newSite(t, "for f in gone linked other saved moved changed shared; do echo >$f; chown 5:5 $f; done; mkdir dir; touch dir/secret")
	s.apply(app)
	s.sh(`rm -r gone linked other dir; ln -s ../outside/secret linked; ln -s ../outside dir; echo >other; echo >came; chown 1001:1002 came
		chown 1001:1002 ../outside/secret; sed -i s/^/x/ saved; mv moved in/there; chown 6 changed; ln shared ../outside/shared`)
	applytest.Says(t, s.destroy(), "leaves what was changed since: changed, other", "a name elsewhere (hard links): shared")
	s.has("../outside/secret 600 1001:1002", "other 644 0:0", "came 644 1001:1002", "saved 644 5:5", "changed 644 6:5", "shared 640 1001:1002")
	var st linux.Statx_t
	if err := linux.Statx(unix.AT_FDCWD, s.RootDir, 0, linux.STATX_BTIME, &st); err != nil || st.Mask&linux.STATX_BTIME == 0 {
		t.Skip("this file system keeps no time of birth, so a moved file is a new one: ", err)
	}
	s.has("in/there 644 5:5")
}

// The directory's user may put something else in the place of a path after golem has looked at it.
func TestLinksThatAreSwappedInDuringTheRunAreNotFollowed(t *testing.T) {
	s := newSite(t, "touch a b c; mkdir sub; touch sub/secret; chmod 600 b c sub/secret")
	swapped := false
	r, err := s.ApplyWith(s.scroll(app), "run", func(_, at string) error {
		if at == "/srv/app/a" && !swapped {
			swapped = true
			s.sh("rm -r a b c sub; ln -s ../outside/secret a; ln -s ../outside/secret b; ln ../outside/secret c; ln -s ../outside sub")
		}
		return nil
	})
	if err != nil || r.Partial() || !swapped {
		t.Fatalf("swapped %v: %v %+v", swapped, err, applytest.Failures(r))
	}
	s.has("../outside 755 0:0", "../outside/secret 600 0:0", "in/data 640 1001:1002")
}

// beside are glyphs that meet the directory's contents.
var beside = map[string]struct {
	text string
	has  []string
}{
	"a new file": {
		"file \"/srv/app/new/er/key\" {\ncontent = \"x\"\nmode = \"0600\"\n}\n",
		[]string{"new 750 1001:1002", "new/er/key 600 1001:1002"},
	},
	"a file that was there": {"file \"/srv/app/run\" {\ncontent = \"x\"\nowner = \"9\"\n}\n", []string{"run 750 9:1002"}},
	"only a mode":           {"file \"/srv/app/run\" {\nmode = \"0700\"\nowner = \"1001\"\n}\n", []string{"run 700 1001:1002"}},
	"an absent file":        {"file \"/srv/app/run\" { ensure = \"absent\" }\n", nil},
	"a line":                {"line \"l\" {\npath = \"/srv/app/conf\"\nline = \"x\"\n}\n", []string{"conf 640 1001:1002"}},
	"a directory":           {"directory \"/srv/app/sub\" { mode = \"0700\" }\n", []string{"sub 700 1001:1002", "sub/f 640 1001:1002"}},
	"a recursive directory": {
		"directory \"/srv/app/sub\" {\nowner = \"9\"\nfile_mode = \"0600\"\nrecursive = true\n}\n",
		[]string{"sub 750 9:1002", "sub/f 600 9:1002"},
	},
	"an archive": {"archive \"/srv/app/release\" { source = \"app-1.tar\" }\n", []string{"release 755 1001:1002"}},
	"a grant":    {"access \"/srv/app/sub\" {\nuser = \"33\"\nperms = \"rwX\"\nrecursive = true\n}\n", []string{"sub/f 660 1001:1002"}},
}

func TestAGlyphBeneathARecursiveDirectoryWinsInAnyOrder(t *testing.T) {
	leaves := func(a, b string) string { return fmt.Sprintf("scroll \"a\" {\n%s}\nscroll \"b\" {\n%s}\n", a, b) }
	for name, c := range beside {
		for i, story := range [][]string{
			{app + c.text},
			{c.text + app},
			{app, c.text + app, c.text},
			{app, leaves(app, c.text), app},
			{c.text, leaves(c.text, app), c.text},
			{app, c.text},
		} {
			t.Run(fmt.Sprint(name, " ", i), func(t *testing.T) {
				t.Parallel()
				s := newSite(t, "chmod 755 in; mkdir sub; echo >sub/f; chmod 604 sub/f")
				was := s.print()
				for _, text := range story {
					if s.apply(text); strings.Contains(text, app) && strings.Contains(text, c.text) {
						s.has(c.has...)
					}
				}
				s.destroy()
				s.same("after the destroy", was)
			})
		}
	}
}

func TestAFailedApplyRestoresTheOwnerAndModeOfEveryPath(t *testing.T) {
	s := newSite(t, "chmod 4755 run")
	was := s.print()
	scroll := s.scroll(app + "file \"/srv/last\" { content = \"\" }\npolicy {\nretry { max_attempts = 1 }\n}\n")
	for _, failing := range []string{"/srv/app/in/data", "/srv/last"} {
		failed := false
		r, err := s.ApplyWith(scroll, "run", func(op, at string) error {
			if at != failing || failed || op == "chown" {
				return nil
			}
			failed = true
			return unix.EIO
		})
		if err != nil || r.Outcome != apply.RolledBack {
			t.Fatalf("%v: %+v", err, applytest.Failures(r))
		}
		s.same("after a failure at "+failing, was)
	}
}

func TestDestroyRestoresOwnersAndModesAfterACrashAtAnyPoint(t *testing.T) {
	text := app + "file \"/srv/app/new\" { content = \"x\" }\n" // its trigger makes a step, too
	for _, crashes := range []string{"apply", "destroy"} {
		t.Run(crashes, func(t *testing.T) {
			t.Parallel()
			for n, died := 1, true; died; n++ {
				s := newSite(t, "chmod 4755 run")
				s.giveCapability("run")
				was := s.print()
				if crashes == "apply" {
					died = s.DiesAt(t, s.scroll(text), n)
				}
				s.MustApply(t, s.scroll(text))
				s.has("run 750 1001:1002", "new 640 1001:1002")
				if crashes == "destroy" {
					died = s.DiesAt(t, nil, n)
				}
				s.MustApply(t, nil)
				s.same(fmt.Sprint("killed at ", n), was)
			}
		})
	}
}

func TestAPlanAfterACrashAccountsForTheRecovery(t *testing.T) {
	s := newSite(t, "")
	func() {
		defer func() {
			if why := recover(); why != (applytest.Death{}) {
				t.Fatalf("the run ended with %v", why)
			}
		}()
		_, _ = s.ApplyAs(context.Background(), apply.Options{Scroll: s.scroll(app), Lineage: "run"}, func(_, at string) error {
			if at == "/srv/app/in/data" {
				panic(applytest.Death{})
			}
			return nil
		})
	}()
	s.has("run 750 1001:1002")
	p, _, err := s.Planned(s.scroll(app), "run")
	if err != nil {
		t.Fatal(err)
	}
	applytest.Says(t, strings.Join(strings.Fields(applytest.PlanText(t, p)), " "), "change 3 paths beneath it")
}

func TestARecursiveDirectoryRejectsSystemPathsAndInvalidArguments(t *testing.T) {
	s := newSite(t, "mkdir -p ../../var/lib ../../usr/bin; ln -s /usr ../via")
	s.Arrange = func(h *host.Host) { h.OwnFiles = []string{"/srv/app/state/golem/planroom.db"} }
	was := s.print()
	for body, want := range map[string]string{
		`"/" {`:            "Path is protected",
		`"/etc" {`:         "Path is protected",
		`"/srv/via/bin" {`: "a directory that the system needs",
		`"/srv/app" {`:     "holds golem's own journal",
		"\"/srv/outside\" {\nfile_mode = \"4755\"": "Invalid file mode",
		"\"/srv/outside\" {\nfile_mode = \"rw\"":   "Invalid file mode",
		"\"/srv/outside\" {\ngroup = \"nobody's\"": "Unknown group",
	} {
		scroll, err := s.load("directory " + body + "\nowner = \"9\"\nrecursive = true\n}\n")
		if err == nil {
			_, err = s.Apply(scroll, "run")
		}
		var all *scrolls.Diagnostics
		if !errors.As(err, &all) || len(all.All) != 1 || !strings.Contains(all.All[0].Summary+all.All[0].Detail, want) {
			t.Errorf("%s: %v, want only %q", body, err, want)
		}
	}
	if _, err := s.load(`directory "/srv/x" { file_mode = "0644" }`); err == nil || !strings.Contains(err.Error(), "Argument has no effect") {
		t.Errorf("file_mode alone: %v", err)
	}
	s.same("after the refusals", was)
}

func TestAPathThatIsTooLongDoesNotFailTheRun(t *testing.T) {
	s := newSite(t, "n=$(printf %0200d 0); mkdir -p a/$n/$n/$n/$n/$n/$n/$n/$n/$n/$n/$n; cp -r a b; mv b a/$n/$n/$n/$n/$n/$n/$n/$n/$n/$n/$n")
	applytest.Says(t, s.apply(app), "skips 1 path of more than 4000 bytes")
}

func TestALargeDirectoryNeedsLittleMemoryAndJournalSpacePerPath(t *testing.T) {
	const paths = 20_000
	s := newSite(t, fmt.Sprintf("for d in $(seq 20); do mkdir $d; (cd $d; seq -f 'a-file-with-a-usual-name-%%g.txt' %d | xargs touch); done", paths/20))
	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	before := heap()
	r := s.MustApply(t, s.scroll(app))
	if held := (heap() - before) / paths; held > 100 {
		t.Errorf("a run holds %d bytes for each path", held)
	}
	applytest.Says(t, applytest.Changes(r), "20023 paths")
	var size int64
	err := filepath.Walk(s.Dir+"/journal", func(_ string, info os.FileInfo, err error) error {
		if err == nil {
			size += info.Size()
		}
		return err
	})
	if err != nil || size/paths > 50 {
		t.Errorf("the journal has %d bytes for each path: %v", size/paths, err)
	}
}

func TestARecursiveDirectoryDoesNotHideAMissingFileFromThePlan(t *testing.T) {
	s := newSite(t, "")
	text := "scroll \"a\" {\n" + app + "file \"/srv/app/new\" { content = \"\" }\n}\nscroll \"b\" {\nfile \"/missing\" { mode = \"0600\" }\n}\n"
	if _, _, err := s.Planned(s.scroll(text), "run"); err == nil {
		t.Error("the plan expects a program to make the file")
	}
}
