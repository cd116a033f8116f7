package capture

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"
	"pgregory.net/rapid"

	"golem/e2e/steady"
	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/reconcilers/testkit/laws"
	"golem/reconcilers/undo/changeset"
	"golem/reconcilers/undo/watch"
	"golem/state"
)

// scriptWord has the test binary play a script of file operations.
const scriptWord = "play"

func TestMain(m *testing.M) {
	if code, did := Inside(os.Args); did {
		os.Exit(code)
	}
	if code, did := watch.Inside(os.Args); did {
		os.Exit(code)
	}
	if len(os.Args) == 4 && os.Args[1] == scriptWord {
		play(os.Args[2], os.Args[3])
		os.Exit(0)
	}
	flag.Parse()
	steady.Cases(8, 50) // each lays layers
	os.Exit(m.Run())
}

// An op is one file operation of a script.
type op struct {
	Do   string
	A, B string
	N    int
}

// old is the time of every file of a script.
var old = time.Unix(1_500_000_000, 123456789)

// play does the operations of a script below a root. Those that cannot be done are left out, on any host the same.
func play(root, script string) {
	var ops []op
	if err := json.Unmarshal([]byte(script), &ops); err != nil {
		panic(err)
	}
	for _, o := range ops {
		a, b := filepath.Join(root, o.A), filepath.Join(root, o.B)
		switch o.Do {
		case "write":
			_ = os.WriteFile(a, []byte(strings.Repeat(fmt.Sprintln("line", o.N), o.N%40)), 0o644)
		case "append":
			if f, err := os.OpenFile(a, os.O_WRONLY|os.O_APPEND, 0); err == nil {
				fmt.Fprintln(f, "more", o.N)
				_ = f.Close()
			}
		case "sparse":
			if f, err := os.Create(a); err == nil {
				_, _ = f.WriteAt([]byte("end"), int64(o.N)*4096)
				_ = f.Close()
			}
		case "touch":
			if f, err := os.OpenFile(a, os.O_RDWR, 0); err == nil { // opened, and left as it is
				_ = f.Close()
			}
		case "mkdir":
			_ = os.Mkdir(a, 0o755)
		case "remake":
			_ = os.RemoveAll(a)
			_ = os.Mkdir(a, 0o700)
		case "remove":
			_ = os.RemoveAll(a)
		case "rename":
			_ = os.Rename(a, b)
		case "link":
			_ = os.Link(a, b)
		case "symlink":
			_ = os.Symlink(filepath.Base(o.B), a) // it leads to nowhere outside
		case "chmod":
			_ = unix.Fchmodat(unix.AT_FDCWD, a, uint32(0o600|o.N%0o200|o.N%2*0o4000), 0)
		case "chown":
			_ = os.Lchown(a, o.N, o.N+1)
		case "xattr":
			_ = unix.Lsetxattr(a, "user.golem", []byte(fmt.Sprint(o.N)), 0)
		case "acl":
			_ = unix.Lsetxattr(a, "system.posix_acl_access", acl(uint32(o.N)), 0)
		case "many": // files of 4 kB
			for i := range o.N {
				dir := filepath.Join(a, fmt.Sprint(i/100))
				if i%100 == 0 {
					_ = os.MkdirAll(dir, 0o755)
				}
				file := filepath.Join(dir, fmt.Sprint(i))
				_ = os.WriteFile(file, []byte(strings.Repeat(fmt.Sprintf("%07d\n", i), 512)), 0o644)
				_ = os.Chtimes(file, old, old)
			}
		case "large": // so many MB
			if f, err := os.Create(a); err == nil {
				for i := range o.N {
					_, _ = f.Write([]byte(strings.Repeat(fmt.Sprintf("%07d\n", i), 1<<17)))
				}
				_ = f.Close()
			}
		default:
			misbehave(o.Do, a, b)
		}
		for _, at := range []string{a, b} {
			if st, err := os.Stat(at); err == nil && st.Mode().IsRegular() && o.Do != "touch" && o.Do != "large" {
				_ = os.Chtimes(at, old, old.Add(time.Duration(o.N)*time.Second))
			}
		}
	}
}

// acl lets one more user read.
func acl(uid uint32) []byte {
	entry := func(tag, perm uint16, id uint32) []byte {
		return []byte{byte(tag), 0, byte(perm), 0, byte(id), byte(id >> 8), byte(id >> 16), byte(id >> 24)}
	}
	const none = ^uint32(0)
	return slices.Concat([]byte{2, 0, 0, 0}, entry(1, 6, none), entry(2, 4, uid), entry(4, 4, none), entry(0x10, 4, none), entry(0x20, 0, none))
}

var places = []string{"/data/a", "/data/b", "/data/c d", "/data/dir", "/data/dir/a", "/data/dir/x:y,z", "/data/dir/sub", "/data/dir/sub/é", "/data/e", "/data/e/a", "/data/e/line\nend"}

func drawOps(t *rapid.T, label string, most int) []op {
	place := rapid.SampledFrom(places)
	return rapid.SliceOfN(rapid.Custom(func(t *rapid.T) op {
		return op{
			rapid.SampledFrom([]string{
				"write", "write", "append", "sparse", "touch", "mkdir", "mkdir", "remake", "remove", "rename", "rename", "rename", "link", "link", "symlink",
				"chmod", "chown", "xattr", "acl",
			}).Draw(t, "do"), place.Draw(t, "a"), place.Draw(t, "b"), rapid.IntRange(0, 500).Draw(t, "n"),
		}
	}), 0, most).Draw(t, label)
}

// A bench is a host of its own below a directory, with a program that plays scripts.
type bench struct {
	h     *host.Host
	w     *port.World
	store laws.Store
}

func newBench(t testing.TB) *bench { return newBenchIn(t, "") }

// newBenchIn is newBench with the host in a directory.
func newBenchIn(t testing.TB, dir string) *bench {
	t.Helper()
	if os.Getuid() != 0 {
		t.Skip("only root can lay layers over a host")
	}
	if err := layers(); err != nil {
		steady.Missing(t, "no overlay can be mounted here: %v", err)
	}
	if dir == "" {
		dir = t.TempDir()
	}
	root := filepath.Join(dir, "root")
	for _, name := range []string{"data", "proc", "dev", "etc", "run", "var/golem"} {
		must(t, os.MkdirAll(filepath.Join(root, name), 0o755))
	}
	self, err := os.Executable()
	must(t, err)
	src, err := os.Open(self)
	must(t, err)
	defer src.Close()
	program, err := os.OpenFile(filepath.Join(root, "play"), os.O_WRONLY|os.O_CREATE, 0o755)
	must(t, err)
	_, err = io.Copy(program, src)
	must(t, errors.Join(err, program.Close()))
	h, err := host.OpenHost(root)
	must(t, err)
	h.Scratch = filepath.Join(root, "var/golem/scratch")
	b := &bench{h: h, store: laws.Store{}}
	b.w = port.NewWorld(h, b.store)
	t.Cleanup(func() { b.w.Close(); _ = h.Close() })
	return b
}

// layers says why no layers can be laid here; nil if they can.
var layers = sync.OnceValue(func() error {
	dir, err := os.MkdirTemp("", "golem-layers-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	return exec.Command("unshare", "--mount", "sh", "-ec", "mount -t tmpfs tmpfs \"$1\"; cd \"$1\"; mkdir a b c d; mount -t overlay -o lowerdir=a,upperdir=b,workdir=c overlay d", "sh", dir).Run()
})

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// clear removes all that scripts made.
func (b *bench) clear(t testing.TB) {
	must(t, os.RemoveAll(b.h.Root+"/data"))
	must(t, os.Mkdir(b.h.Root+"/data", 0o755))
}

func (b *bench) command(argv ...string) host.Command {
	return host.Command{Argv: argv, Timeout: time.Minute, Dir: "/", ClipOutput: true}
}

// capture plays a script over layers.
func (b *bench) capture(t testing.TB, ops []op, o Options) *Outcome {
	t.Helper()
	out, said, err := Run(context.Background(), b.h, b.command("/play", scriptWord, "/", string(host.Encode(ops))), o)
	if err != nil {
		t.Fatalf("%v\n%s%s", err, said.Stdout, said.Stderr)
	}
	return out
}

func (b *bench) keeper() replace.Keeper { return port.KeeperFor(b.store, &state.Step{}) }

// print spells every path below /data with all that is given back, and which paths are one file.
func (b *bench) print(t testing.TB) string {
	t.Helper()
	var text strings.Builder
	dirs := b.h.NewDirs()
	defer dirs.Close()
	names := map[uint64]string{}
	must(t, filepath.WalkDir(b.h.Root+"/data", func(p string, _ os.DirEntry, err error) error {
		if err != nil {
			return err
		}
		at := strings.TrimPrefix(p, b.h.Root)
		n, err := b.h.Observe(dirs, at, 0)
		if err != nil {
			return err
		}
		same := names[n.Ino]
		if n.Type == host.File && same == "" {
			names[n.Ino] = at
		}
		mtime := n.Mtime
		if n.Type != host.File {
			mtime = 0
		}
		var notes [1024]byte
		size, err := unix.Llistxattr(p, notes[:])
		if err != nil {
			return err
		}
		if strings.Contains(string(notes[:size]), "trusted.") {
			return fmt.Errorf("%s has notes of a layer: %q", at, notes[:size])
		}
		fmt.Fprintf(&text, "%q %s mtime %d links %d as %q\n", at, n.Print(), mtime, n.Links, same)
		return nil
	}))
	return text.String()
}

func TestACapturedRunMatchesADirectRunAndUndoIsExact(t *testing.T) {
	b := newBench(t)
	rapid.Check(t, func(rt *rapid.T) {
		first, script := drawOps(rt, "found", 15), drawOps(rt, "script", 15)
		b.exact(t, rt.Fatalf, first, script)
	})
}

// errKilled is what every change of a host says after golem has died.
var errKilled = errors.New("killed")

func TestApplyingSandboxedChangesCanBeInterruptedAnywhereAndUndone(t *testing.T) {
	b := newBench(t)
	found := []op{
		{"mkdir", "/data/dir", "", 0},
		{"write", "/data/dir/a", "", 7},
		{"write", "/data/a", "", 9},
		{"link", "/data/a", "/data/b", 1},
		{"mkdir", "/data/e", "", 0},
		{"write", "/data/e/a", "", 3},
		{"symlink", "/data/c d", "/data/a", 0},
	}
	script := []op{
		{"append", "/data/a", "", 1},
		{"rename", "/data/dir", "/data/moved", 2},
		{"remove", "/data/e", "", 0},
		{"write", "/data/e", "", 5},
		{"remove", "/data/c d", "", 0},
		{"mkdir", "/data/c d", "", 0},
		{"write", "/data/c d/new", "", 8},
		{"link", "/data/c d/new", "/data/also", 2},
		{"chmod", "/data/moved/a", "", 63},
	}
	play(b.h.Root, string(host.Encode(found)))
	before := b.print(t)
	out := b.capture(t, script, Options{})
	defer out.Close()
	must(t, Keep(b.w, b.store, out.Paths))
	for i := range out.Paths {
		out.Paths[i].Take, out.Paths[i].Staged = "", nil // so that one capture can be put in place many times
	}
	var journal []changeset.Path
	must(t, json.Unmarshal(host.Encode(out.Paths), &journal))
	attempt := func(end int) (calls int, err error) {
		b.h.Fault = func(string, string) error {
			if calls++; calls >= end {
				return errKilled
			}
			return nil
		}
		err = Put(context.Background(), b.h, b.store, b.keeper(), out.Paths)
		return calls, err
	}
	undo := func(end int) (calls int, err error) {
		b.h.Fault = func(string, string) error {
			if calls++; calls >= end {
				return errKilled
			}
			return nil
		}
		err = b.undo(journal)
		return calls, err
	}
	const never = 1 << 30
	all, err := attempt(never)
	must(t, err)
	after := b.print(t)
	back, err := undo(never)
	must(t, err)
	for end := 1; end <= all; end++ {
		if _, err := attempt(end); !errors.Is(err, errKilled) {
			t.Fatalf("ended at change %d of %d: %v", end, all, err)
		}
		_, err := undo(1 + end%back) // and the way back ends, too
		if _, again := undo(never); again != nil {
			t.Fatalf("ended at change %d, then %v: %v", end, err, again)
		}
		if now := b.print(t); now != before {
			t.Fatalf("ended at change %d of %d and undone, it is\n%s\nand was\n%s", end, all, now, before)
		}
	}
	_, err = attempt(never)
	must(t, err)
	if now := b.print(t); now != after {
		t.Fatalf("put in place again, it is\n%s\nand was\n%s", now, after)
	}
}

// TestLawTheSameChangesAreRecordedWithAndWithoutASandbox runs each script both ways, and undoes the live run.
func TestLawTheSameChangesAreRecordedWithAndWithoutASandbox(t *testing.T) {
	b := newBench(t)
	b.h.Running = filepath.Join(t.TempDir(), "running")
	must(t, CanWatch(b.h))
	spell := func(paths []changeset.Path) []string {
		var all []string
		for _, p := range paths {
			all = append(all, fmt.Sprintf("%q %s → %s\n", p.Path, p.Before.Print(), p.After.Print()))
		}
		return all
	}
	law := func(fatalf func(string, ...any), found, script []op) {
		ctx := context.Background()
		b.clear(t)
		play(b.h.Root, string(host.Encode(found)))
		before := b.print(t)
		copied := b.capture(t, script, Options{})
		want := spell(copied.Paths)
		must(t, copied.Close())

		baseline, err := TakeBaseline(ctx, b.h)
		must(t, err)
		log := b.h.Running + ".log"
		_, _, err = RunLive(ctx, b.h, b.command(b.h.Root+"/play", scriptWord, b.h.Root, string(host.Encode(script))), log)
		must(t, err)
		live, err := ReadLive(ctx, b.h, log, baseline)
		must(t, err)
		if got := spell(live.Paths); !slices.Equal(got, want) {
			fatalf("live, it changed\n%s\nand in the copy\n%s", got, want)
		}
		for i := range live.Paths {
			live.Paths[i].Packed = live.Paths[i].Before.Src != nil // the log has the original
		}
		if err := errors.Join(b.undo(live.Paths), RemoveLog(log)); err != nil {
			fatalf("undo: %v", err)
		}
		if now := b.print(t); now != before {
			fatalf("undone, it is\n%s\nand was\n%s", now, before)
		}
	}
	law(t.Fatalf, []op{{"write", "/data/a", "", 28}}, []op{{"link", "/data/a", "/data/b", 1}, {"append", "/data/b", "", 2}}) // through a new name
	rapid.Check(t, func(rt *rapid.T) {
		// Live, a file that was there is known by the name that was written to, and not by its other names.
		found := slices.DeleteFunc(drawOps(rt, "found", 15), func(o op) bool { return o.Do == "link" })
		law(rt.Fatalf, found, drawOps(rt, "script", 15))
	})
}
