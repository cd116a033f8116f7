package files

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
	"pgregory.net/rapid"

	"golem/e2e/steady"
	"golem/reconcilers/host"
	"golem/reconcilers/port/claims"
)

// otherFileSystem returns a directory to which a rename from t.TempDir answers EXDEV.
func otherFileSystem(t *testing.T) string {
	dir, err := os.MkdirTemp("/dev/shm", "golem-files-")
	if err != nil {
		t.Skipf("the test needs /dev/shm: %v", err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	if err := os.Rename(t.TempDir(), dir+"/probe"); !errors.Is(err, unix.EXDEV) {
		t.Skipf("the test needs /dev/shm on another file system than its temporary directory: %v", err)
	}
	return dir
}

// listTree maps each path beneath a directory to its type, mode and content.
func listTree(t *rapid.T, dir string) map[string]string {
	all := map[string]string{}
	err := filepath.Walk(dir, func(file string, info os.FileInfo, err error) error {
		if err == nil && file != dir {
			text, _ := os.ReadFile(file) // only a file has any
			all[strings.TrimPrefix(file, dir)] = info.Mode().String() + " " + string(text)
		}
		return err
	})
	if err != nil && !host.NoDir(err) {
		t.Fatal(err)
	}
	return all
}

func TestLawWhereARenameAnswersEXDEVAPlacementThatCrashesAnywhereIsExact(t *testing.T) {
	t.Cleanup(steady.Cases(25, 500))
	other := otherFileSystem(t)
	h, err := host.OpenHost("")
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	rapid.Check(t, func(r *rapid.T) {
		own, data := t.TempDir(), filepath.Join(other, filepath.Base(t.TempDir()))
		drawTree(r, own+"/restored", "/nowhere", 2)
		drawTree(r, data, "/nowhere", 2)
		restored, present := listTree(r, own+"/restored"), listTree(r, data)
		stepsLeft := rapid.IntRange(1, 40).Draw(r, "steps before the crash")
		h.Fault = func(string, string) error {
			if stepsLeft--; stepsLeft == 0 {
				return errCrash
			}
			return nil
		}
		for _, phase := range []func(Placement) error{Placement.MakeRoom, Placement.MoveIn} {
			err := place(h, own, data, phase)
			if errors.Is(err, errCrash) {
				err = place(h, own, data, phase)
			}
			if err != nil {
				r.Fatal(err)
			}
		}
		if err := HandOver(h, own+"/aside", own+"/markers"); err != nil {
			r.Fatal(err)
		}
		if got := listTree(r, data); !maps.Equal(got, restored) {
			r.Errorf("the target has %q, want %q", got, restored)
		}
		if got := listTree(r, own+"/aside"); !maps.Equal(got, present) {
			r.Errorf("the present files are %q, want %q", got, present)
		}
	})
}

var errCrash = errors.New("crash")

func place(h *host.Host, own, data string, phase func(Placement) error) error {
	return With(h, own+"/restored", func(restored Entry) error {
		return With(h, data, func(target Entry) error {
			return phase(Placement{
				Host: h, Restored: restored, Target: target, Aside: own + "/aside", Markers: own + "/markers", Replaces: true,
				Spares: func(string) bool { return false }, ClaimOn: func(string) claims.Claim { return claims.Claim{} },
			})
		})
	})
}

func TestACopyHasTheInodeFlagsOfItsOriginal(t *testing.T) {
	const noDump = 0x40 // unlike btrfs's +C, most file systems have this flag
	dir := t.TempDir()
	h, err := host.OpenHost("")
	if err = errors.Join(err, os.Mkdir(dir+"/data", 0o755), os.WriteFile(dir+"/data/rows", []byte("rows"), 0o644)); err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	withFile := func(name string, use func(fd int)) {
		f, err := os.Open(dir + name)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		use(int(f.Fd()))
	}
	withFile("/data/rows", func(fd int) {
		if err := host.SetFlags(fd, noDump); err != nil {
			t.Skipf("the temporary directory has no inode flags: %v", err)
		}
	})
	err = With(h, dir+"/data", func(from Entry) error {
		return With(h, dir+"/copy", func(to Entry) error { return Copier{}.Copy(t.Context(), from, to) })
	})
	if err != nil {
		t.Fatal(err)
	}
	withFile("/copy/rows", func(fd int) {
		if flags := host.ReadFlags(fd); flags != noDump {
			t.Errorf("the copy has the flags %#x", flags)
		}
	})
}
