package replace

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golem/reconcilers/host"
)

// A tree is a host with a /etc/it, and the backups that golem made on it.
type tree struct {
	*testing.T
	h       *host.Host
	backups []string
}

// starts are the things that may be at /etc/it.
var starts = map[string]func(at string) error{
	"nothing":   func(string) error { return nil },
	"file":      func(at string) error { return os.WriteFile(at, []byte("the original"), 0o640) },
	"link":      func(at string) error { return os.Symlink("original", at) },
	"directory": func(at string) error { return os.Mkdir(at, 0o750) },
	"hard link": func(at string) error {
		return errors.Join(os.WriteFile(at, []byte("the original"), 0o640), os.Link(at, at+".twin"))
	},
}

func owned(n host.Node, mode int) host.Node {
	n.Mode, n.UID, n.GID, n.Flags = mode, os.Geteuid(), os.Getegid(), host.Any
	return n
}

// wanted are the things that it may become, with the way that print shows them.
var wanted = map[string]host.Node{
	"":                        host.Nothing(),
	"-rw------- new":          owned(host.FileNode([]byte("new")), 0o600),
	"-rw------- the original": owned(host.FileNode([]byte("the original")), 0o600),
	"Lrwxrwxrwx new":          owned(host.Node{Type: host.Link, Target: "new"}, host.Any),
	"drwx------ ":             owned(host.Node{Type: host.Dir}, 0o700),
}

var newFile = wanted["-rw------- new"]

func treeWith(t *testing.T, start string) *tree {
	t.Helper()
	root := t.TempDir()
	h, err := host.OpenHost(root)
	if err := errors.Join(err, os.Mkdir(root+"/etc", 0o755), starts[start](root+"/etc/it")); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { h.Close() })
	return &tree{T: t, h: h}
}

func (x *tree) must(err error) {
	x.Helper()
	if err != nil {
		x.Fatal(err)
	}
}

// captured is a journal that has the bytes of the original, as after a step's Capture.
type captured struct{}

func (captured) OpenBlob(hash string) (io.ReadCloser, int64, error) {
	const text = "the original"
	if hash != host.FileNode([]byte(text)).Hash {
		return nil, 0, fs.ErrNotExist
	}
	return io.NopCloser(strings.NewReader(text)), int64(len(text)), nil
}

// keep is a Keeper.
func (x *tree) keep(_ string, n host.Node, _ string, open func() (*os.File, error)) error {
	if open == nil {
		x.backups = append(x.backups, string(n.Data)+string(n.Target))
		return nil
	}
	f, err := open()
	if err != nil {
		return err
	}
	defer f.Close()
	data, err := io.ReadAll(f)
	x.backups = append(x.backups, string(data))
	return err
}

// print returns the mode and content of every path below /etc.
func (x *tree) print() map[string]string {
	all, etc := map[string]string{}, x.h.Root+"/etc"
	x.must(filepath.Walk(etc, func(p string, info fs.FileInfo, err error) error {
		if err != nil || p == etc {
			return err
		}
		var content []byte
		if info.Mode().IsRegular() {
			content, err = os.ReadFile(p)
		} else if target, notLink := os.Readlink(p); notLink == nil {
			content = []byte(target)
		}
		all[strings.TrimPrefix(p, etc+"/")] = fmt.Sprintf("%s %s", info.Mode(), content)
		return err
	}))
	return all
}

func (x *tree) same(when string, want map[string]string) {
	x.Helper()
	if got := x.print(); !maps.Equal(got, want) {
		x.Fatalf("%s: the tree is %q, want %q", when, got, want)
	}
}

// plan observes a path, and returns its replacement.
func (x *tree) plan(path string, to host.Node) *Replacement {
	dirs := x.h.NewDirs()
	defer dirs.Close()
	from, err := x.h.Observe(dirs, path, host.InlineSize)
	x.must(err)
	return &Replacement{Path: path, From: from, To: to, Temp: TempName()}
}

func (x *tree) run(all ...*Replacement) (failed int, err error) {
	b := NewBatch(x.h, captured{}, x.keep, len(all))
	defer b.Close()
	b.Timeout = time.Minute
	return b.Run(context.Background(), all)
}

func (x *tree) mustRun(r *Replacement) {
	x.Helper()
	_, err := x.run(r)
	x.must(err)
}

func (x *tree) undo(r *Replacement) error {
	u := Reversal{Path: r.Path, Before: r.From, After: r.To, Temp: r.Temp}
	for _, parent := range r.Parents {
		u.Made = append(u.Made, parent.Path)
	}
	return Undo(context.Background(), x.h, host.NoBlobs{}, x.keep, u)
}

// diesAt calls do on a host that refuses its n-th change and all later ones. It reports whether there were so many.
func (x *tree) diesAt(n int, do func() error) bool {
	x.h.Fault = func(string, string) error {
		if n--; n <= 0 {
			return errors.New("the host died")
		}
		return nil
	}
	err := do()
	x.h.Fault = nil
	if died := n <= 0; died != (err != nil) {
		x.Fatalf("the host died: %v, but the error is %v", died, err)
	}
	return n <= 0
}

// eachChange runs a test for each thing at the path, and each thing that it may become.
func eachChange(t *testing.T, test func(t *testing.T, start, printed string)) {
	for start := range starts {
		for printed := range wanted {
			t.Run(start+" to "+printed, func(t *testing.T) { test(t, start, printed) })
		}
	}
}

func TestEveryFileTypeCanReplaceEveryOtherAndBeUndone(t *testing.T) {
	eachChange(t, func(t *testing.T, start, printed string) {
		x := treeWith(t, start)
		was, r := x.print(), x.plan("/etc/it", wanted[printed])
		x.mustRun(r)
		want := maps.Clone(was)
		if want["it"] = printed; printed == "" {
			delete(want, "it")
		} else if start == "hard link" && r.To.Type == host.File {
			want["it.twin"] = printed // both names stay one file
		}
		x.same("after the change", want)
		for _, when := range []string{"after the undo", "after a second undo"} {
			x.must(x.undo(r))
			x.same(when, was)
		}
		if len(x.backups) > 0 {
			t.Errorf("nobody else wrote anything, but golem kept %q", x.backups)
		}
	})
}

func TestACrashWhileReplacingAPathLeavesNoPartialFileAndCanBeUndone(t *testing.T) {
	eachChange(t, func(t *testing.T, start, printed string) {
		for n, died := 1, true; died; n++ {
			x := treeWith(t, start)
			was, r := x.print(), x.plan("/etc/it", wanted[printed])
			died = x.diesAt(n, func() error { _, err := x.run(r); return err })
			inPlace := r.Way() == WayOver || r.To.Type == host.Dir
			if is := x.print()["it"]; !inPlace && is != was["it"] && is != printed {
				t.Fatalf("after a crash at change %d, the path is %q", n, is)
			}
			x.must(x.undo(r))
			x.same(fmt.Sprint("undone after a crash at change ", n), was)
		}
	})
}

func TestAnUndoThatCrashesIsFinishedByTheNext(t *testing.T) {
	eachChange(t, func(t *testing.T, start, printed string) {
		for n, died := 1, true; died; n++ {
			x := treeWith(t, start)
			was, r := x.print(), x.plan("/etc/it", wanted[printed])
			x.mustRun(r)
			died = x.diesAt(n, func() error { return x.undo(r) })
			x.must(x.undo(r))
			x.same(fmt.Sprint("after an undo that crashed at change ", n), was)
		}
	})
}

func TestAFileThatSomebodyWroteSinceThePlanIsNeverLost(t *testing.T) {
	const theirs = "somebody else's"
	for name, c := range map[string]struct {
		start string
		to    host.Node
		edits bool
		moved bool // golem refuses; otherwise it keeps a backup
	}{
		"create":         {start: "nothing", to: newFile, moved: true},
		"edit":           {start: "file", to: newFile, edits: true, moved: true},
		"write in place": {start: "hard link", to: newFile, moved: true},
		"replace":        {start: "file", to: newFile},
		"remove":         {start: "file", to: host.Nothing()},
	} {
		t.Run(name, func(t *testing.T) {
			x := treeWith(t, c.start)
			r := x.plan("/etc/it", c.to)
			r.Edits = c.edits
			x.must(os.WriteFile(x.h.Root+r.Path, []byte(theirs), 0o644))
			_, err := x.run(r)
			stays, kept := strings.HasSuffix(x.print()["it"], theirs), slices.Equal(x.backups, []string{theirs})
			if c.moved && (!errors.Is(err, ErrMoved) || !stays) || !c.moved && (err != nil || !kept) {
				t.Errorf("the error is %v, the tree %q, and the backups are %q", err, x.print(), x.backups)
			}
		})
	}
}

func TestAnUndoBacksUpAManuallyEditedFile(t *testing.T) {
	x := treeWith(t, "file")
	was, r := x.print(), x.plan("/etc/it", newFile)
	x.mustRun(r)
	x.must(os.WriteFile(x.h.Root+r.Path, []byte("by hand"), 0o600))
	x.must(x.undo(r))
	if x.same("after the undo", was); !slices.Equal(x.backups, []string{"by hand"}) {
		t.Errorf("the backups are %q", x.backups)
	}
}

func TestAnUndoBacksUpTheOldFileIfADirectoryHasTakenItsPlace(t *testing.T) {
	x := treeWith(t, "file")
	r := x.plan("/etc/it", newFile)
	x.mustRun(r)
	x.must(errors.Join(os.Remove(x.h.Root+r.Path), os.MkdirAll(x.h.Root+r.Path+"/theirs", 0o700)))
	theirs := x.print()
	x.must(x.undo(r))
	if x.same("after the undo", theirs); !slices.Equal(x.backups, []string{"the original"}) {
		t.Errorf("the backups are %q", x.backups)
	}
}

func TestAnUndoRemovesOnlyTheEmptyParentsThatItMade(t *testing.T) {
	x := treeWith(t, "nothing")
	r, dir := x.plan("/etc/a/b/it", newFile), wanted["drwx------ "]
	r.Parents = []PathNode{{"/etc/a", dir}, {"/etc/a/b", dir}}
	x.mustRun(r)
	x.must(os.WriteFile(x.h.Root+"/etc/a/theirs", []byte("x"), 0o600))
	x.must(x.undo(r))
	x.same("after the undo", map[string]string{"a": "drwx------ ", "a/theirs": "-rw------- x"})
}

func TestNoFileIsRenamedIntoPlaceUntilAllAreWritten(t *testing.T) {
	x := treeWith(t, "file")
	was := x.print()
	first, second := x.plan("/etc/it", newFile), x.plan("/etc/missing/it", newFile)
	if failed, err := x.run(first, second); failed != 1 || !errors.Is(err, fs.ErrNotExist) || x.print()["it"] != was["it"] {
		t.Fatalf("replacement %d failed with %v, and the tree is %q", failed, err, x.print())
	}
	x.must(errors.Join(x.undo(second), x.undo(first)))
	x.same("after the undo", was)
}

func TestAnUndoRecreatesAParentThatSomebodyRemoved(t *testing.T) {
	x := treeWith(t, "file")
	was, r := x.print(), x.plan("/etc/it", newFile)
	x.mustRun(r)
	x.must(os.RemoveAll(x.h.Root + "/etc"))
	around := func(string, host.Node) host.Node { return wanted["drwx------ "] }
	x.must(Undo(t.Context(), x.h, host.NoBlobs{}, x.keep, Reversal{Path: r.Path, Before: r.From, After: r.To, Temp: r.Temp, Around: around}))
	x.same("after the undo", was)
}

func TestAFileThatFailsValidationLeavesNoTrace(t *testing.T) {
	for _, start := range []string{"nothing", "file", "hard link"} {
		x := treeWith(t, start)
		was, r := x.print(), x.plan("/etc/it", newFile)
		r.Tests = []Test{{Argv: []string{"grep", "-q", "original", host.CandidateWord}}}
		if _, err := x.run(r); !errors.As(err, new(*RefusedError)) {
			t.Errorf("over %s: %v", start, err)
		}
		x.same("after the refusal", was)
		r.Tests[0].Argv[2] = "new"
		if x.mustRun(r); x.print()["it"] != "-rw------- new" {
			t.Errorf("over %s, the accepted file is %q", start, x.print())
		}
	}
}
