package capture

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/system/passwd"
	"golem/reconcilers/undo/changeset"
)

// misbehave does what no layer can hold. What the system says of it goes to the file b.
func misbehave(do, a, b string) {
	var err error
	switch do {
	case "mknod":
		err = unix.Mknod(a, unix.S_IFCHR|0o600, int(unix.Mkdev(1, 3)))
	case "pipe":
		err = unix.Mkfifo(a, 0o600)
	case "unmount":
		err = unix.Unmount(a, unix.MNT_DETACH)
	case "mount":
		err = unix.Mount("tmpfs", a, "tmpfs", 0, "")
	case "kernel":
		err = os.WriteFile("/proc/sys/kernel/domainname", []byte("changed"), 0)
	case "open":
		var f *os.File
		if f, err = os.Open(a); err == nil {
			err = f.Close()
		}
	case "list":
		var files []os.DirEntry
		files, err = os.ReadDir(a)
		if err == nil {
			err = fmt.Errorf("%d files", len(files))
		}
	case "mode":
		var st unix.Stat_t
		if err = unix.Stat(a, &st); err == nil {
			err = fmt.Errorf("%04o %d:%d", st.Mode&0o7777, st.Uid, st.Gid)
		}
	case "call":
		var c net.Conn
		if c, err = net.Dial("unix", a); err == nil {
			err = c.Close()
		}
	case "start": // as the systemctl shim notes a call
		err = logCall("start", strings.Repeat("x", 200)+".service")
	case "immutable":
		err = setFlag(a, 0x10)
	case "nocow": // an empty file or a directory keeps no copies (btrfs)
		err = errors.Join(os.Mkdir(a, 0o755), setFlag(a, 0x800000))
	case "subvolume":
		err = exec.Command("btrfs", "subvolume", "create", a).Run()
	case "ask":
		name, _ := os.Readlink("/proc/self/fd/0")
		_, gone := os.Stat(name)
		fmt.Print("sure? ")
		var word string
		_, serr := fmt.Scanln(&word)
		err = fmt.Errorf("%s at %s %s", word, name, fmt.Sprint(gone, serr))
	case "listen":
		_, err = net.Listen("unix", a)
		if err == nil {
			os.Exit(0) // the socket stays
		}
	case "fail":
		fmt.Fprintln(os.Stderr, "it went wrong")
		os.Exit(3)
	case "leave":
		err = exec.Command("/play", scriptWord, "/", `[{"Do":"wait","A":"/never"}]`).Start()
	case "wait":
		for _, err := os.Lstat(a); err != nil; _, err = os.Lstat(a) {
			time.Sleep(5 * time.Millisecond)
		}
	default:
		panic(do)
	}
	if st, serr := os.Stat(b); serr != nil || !st.IsDir() {
		f, ferr := os.OpenFile(b, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
		if ferr != nil {
			panic(ferr)
		}
		fmt.Fprintf(f, "%s: %v\n", do, err)
		_ = f.Close()
	}
}

func setFlag(file string, flag int) error {
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	return unix.IoctlSetPointerInt(int(f.Fd()), unix.FS_IOC_SETFLAGS, flag)
}

// said returns what the command wrote about its misbehaviour.
func said(t *testing.T, out *Outcome) string {
	t.Helper()
	for _, p := range out.Paths {
		if p.Path == "/data/said" {
			src, err := p.After.Src()
			must(t, err)
			text, err := io.ReadAll(src)
			must(t, errors.Join(err, src.Close()))
			return string(text)
		}
	}
	t.Fatalf("it said nothing; it changed %v", out.Paths)
	return ""
}

func hasPath(paths []changeset.Path, at string) bool {
	return slices.ContainsFunc(paths, func(p changeset.Path) bool { return string(p.Path) == at })
}

// TestACommandCannotChangeTheHostFromTheSandbox lets one command try all of it.
func TestACommandCannotChangeTheHostFromTheSandbox(t *testing.T) {
	b := newBench(t)
	root := b.h.Root
	must(t, os.MkdirAll(root+"/mnt/closed", 0o755))
	must(t, os.MkdirAll(root+"/mnt/own", 0o755))
	for at, kind := range map[string]string{root + "/mnt/closed": "ramfs", root + "/mnt/own": "tmpfs"} {
		must(t, unix.Mount(kind, at, kind, 0, "mode=0750"))
		t.Cleanup(func() { _ = unix.Unmount(at, unix.MNT_DETACH) })
	}
	must(t, os.Chown(root+"/mnt/own", 106, 110))
	must(t, os.WriteFile(root+"/mnt/own/found", []byte("found"), 0o600))
	listener, err := net.Listen("unix", root+"/data/socket")
	must(t, err)
	defer listener.Close()
	must(t, errors.Join(os.MkdirAll(b.h.Scratch, 0o700), os.WriteFile(root+"/run/found", nil, 0o644)))

	const at = "/data/said"
	out := b.capture(t, []op{
		{"mknod", "/data/null", at, 0},
		{"unmount", "/mnt/own", at, 0},
		{"mount", "/data", at, 0},
		{"kernel", "", at, 0},
		{"open", "/dev/tty", at, 0},
		{"list", "/var/golem/scratch", at, 0},
		{"mode", "/mnt/own", at, 0},
		{"call", "/data/socket", at, 0},
		{"open", "/run/found", at, 0},
		{"write", "/run/new", "", 3},
		{"write", "/mnt/closed/new", "", 3},
		{"write", "/mnt/own/new", "", 3},
		{"leave", "/", "", 0},
		{"listen", "/data/gone", "", 0},
	}, Options{})
	defer out.Close()
	want := `mknod: operation not permitted
unmount: operation not permitted
mount: operation not permitted
kernel: open /proc/sys/kernel/domainname: read-only file system
open: open /dev/tty: no such device or address
list: 0 files
mode: 0750 106:110
call: dial unix /data/socket: connect: connection refused
open: <nil>
`
	if got := said(t, out); got != want {
		t.Errorf("it said\n%swant\n%s", got, want)
	}
	if !slices.Contains(out.Closed, "/mnt/closed") || hasPath(out.Paths, "/mnt/closed/new") {
		t.Errorf("a file system that can have no layer was not read-only, or not named: %v", out.Closed)
	}
	if !hasPath(out.Paths, "/mnt/own/new") || hasPath(out.Paths, "/mnt/own") {
		t.Error("the change on another file system is missing, or that has another root")
	}
	if hasPath(out.Paths, "/run/new") {
		t.Error("something was captured that is gone after a boot")
	}
	if hasPath(out.Paths, "/data/gone") {
		t.Error("a socket that nobody listens to any more was captured")
	}
	if !slices.Contains(out.Ended, "play") {
		t.Errorf("what the command left running is not named: %v", out.Ended)
	}
	must(t, Put(context.Background(), b.h, b.store, b.keeper(), out.Paths))
	var st unix.Stat_t
	must(t, unix.Stat(root+"/mnt/own", &st))
	if st.Mode&0o7777 != 0o750 || st.Uid != 106 || st.Gid != 110 {
		t.Errorf("the root of a mount has other metadata now: %04o %d:%d", st.Mode&0o7777, st.Uid, st.Gid)
	}
	if files, _ := os.ReadDir(root + "/mnt/own"); len(files) != 2 {
		t.Errorf("the other file system holds %v", files)
	}
}

func TestCommandThatFailsChangesNothing(t *testing.T) {
	b := newBench(t)
	before := b.print(t)
	for _, script := range [][]op{
		{{"write", "/data/new", "", 3}, {"fail", "", "", 0}},
		{{"write", "/data/new", "", 3}, {"pipe", "/data/pipe", "", 0}},
	} {
		_, _, err := Run(context.Background(), b.h, b.command("/play", scriptWord, "/", string(host.Encode(script))), Options{})
		if err == nil {
			t.Errorf("%v succeeded", script)
		}
	}
	c := b.command("/play", scriptWord, "/", `[{"Do":"write","A":"/data/new"},{"Do":"wait","A":"/never"}]`)
	c.Timeout = 300 * time.Millisecond
	if _, _, err := Run(context.Background(), b.h, c, Options{}); err == nil || !strings.Contains(err.Error(), "still running") {
		t.Errorf("a command that hangs ended with %v", err)
	}
	if now := b.print(t); now != before {
		t.Errorf("the host is\n%s\nand was\n%s", now, before)
	}
	if left, _ := os.ReadDir(b.h.Scratch); len(left) > 0 {
		t.Errorf("layers are left: %v", left)
	}
}

func TestAConcurrentChangeOnTheHostFailsTheCapture(t *testing.T) {
	b := newBench(t)
	must(t, os.Mkdir(b.h.Root+"/reach", 0o755))
	busy := b.h.Root + "/data/busy"
	must(t, os.WriteFile(busy, []byte("rows"), 0o644))
	script := []op{{"append", "/data/busy", "", 1}, {"write", "/reach/started", "", 1}, {"wait", "/reach/go", "", 0}}
	for name, meddle := range map[string]func() (end func() error){
		"was changed": func() func() error {
			return func() error { return os.WriteFile(busy, []byte("more rows"), 0o644) }
		},
		"was open for writing": func() func() error {
			f, err := os.OpenFile(busy, os.O_WRONLY, 0)
			must(t, err)
			t.Cleanup(func() { _ = f.Close() })
			return func() error { return nil }
		},
	} {
		end := meddle()
		done := make(chan error)
		go func() {
			_, _, err := Run(context.Background(), b.h, b.command("/play", scriptWord, "/", string(host.Encode(script))), Options{Reach: []string{"/reach"}})
			done <- err
		}()
		misbehave("wait", b.h.Root+"/reach/started", ".")
		must(t, errors.Join(end(), os.WriteFile(b.h.Root+"/reach/go", nil, 0o644)))
		if err := <-done; err == nil || !strings.Contains(err.Error(), name) || !host.Retryable(err) {
			t.Errorf("a file that %s: %v", name, err)
		}
		must(t, errors.Join(os.Remove(b.h.Root+"/reach/started"), os.Remove(b.h.Root+"/reach/go")))
	}
}

func TestApplyingSandboxedChangesSkipsTheLibraryCacheAndLocksEtcPasswd(t *testing.T) {
	b := newBench(t)
	must(t, os.WriteFile(b.h.Root+"/etc/passwd", []byte("root:x:0:0::/root:/bin/sh\n"), 0o644))
	out := b.capture(t, []op{{"write", "/etc/ld.so.cache", "", 5}, {"append", "/etc/passwd", "", 1}, {"mkdir", "/data/lib", "", 0}, {"write", "/data/lib/a.py", "", 2}}, Options{})
	defer out.Close()
	if !out.Libraries || hasPath(out.Paths, "/etc/ld.so.cache") {
		t.Error("the cache of libraries was captured")
	}
	must(t, out.Hold(context.Background(), b.h))
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	if unlock, err := passwd.Lock(ended, b.h); err == nil {
		unlock()
		t.Error("another tool can write accounts while they are put in place")
	}
	must(t, Keep(b.w, b.store, out.Paths))
	must(t, Put(context.Background(), b.h, b.store, b.keeper(), out.Paths))
	// Somebody adds a user, and Python compiles.
	f, err := os.OpenFile(b.h.Root+"/etc/passwd", os.O_WRONLY|os.O_APPEND, 0)
	must(t, err)
	_, err = f.WriteString("bob:x:1000:1000::/home/bob:/bin/sh\n")
	must(t, errors.Join(err, f.Close(), os.Mkdir(b.h.Root+"/data/lib/__pycache__", 0o755), os.WriteFile(b.h.Root+"/data/lib/__pycache__/a.cpython-311.pyc", nil, 0o644)))
	must(t, b.undo(out.Paths))
	text, err := os.ReadFile(b.h.Root + "/etc/passwd")
	must(t, err)
	if want := "root:x:0:0::/root:/bin/sh\nbob:x:1000:1000::/home/bob:/bin/sh\n"; string(text) != want {
		t.Errorf("undone, the users are\n%swant\n%s", text, want)
	}
	if _, err := os.Lstat(b.h.Root + "/data/lib"); err == nil {
		t.Error("a directory stays for what Python compiled in it")
	}
}

func TestAnEditedCommandRunsWithItsPreviousChangesUndone(t *testing.T) {
	b := newBench(t)
	play(b.h.Root, string(host.Encode([]op{{"write", "/data/found", "", 5}, {"write", "/data/both", "", 7}})))
	before := b.print(t)
	first := b.capture(t, []op{{"append", "/data/found", "", 1}, {"append", "/data/both", "", 1}, {"write", "/data/first", "", 4}}, Options{})
	must(t, Keep(b.w, b.store, first.Held))
	must(t, errors.Join(Put(context.Background(), b.h, b.store, b.keeper(), first.Paths), first.Close()))

	b2 := newBench(t)
	play(b2.h.Root, string(host.Encode([]op{{"write", "/data/found", "", 5}, {"write", "/data/both", "", 7}, {"append", "/data/both", "", 2}, {"write", "/data/second", "", 4}})))
	want := b2.print(t)

	second := b.capture(t, []op{{"append", "/data/both", "", 2}, {"write", "/data/second", "", 4}}, Options{Replaces: first.Held, Blobs: b.store})
	must(t, Keep(b.w, b.store, second.Paths))
	must(t, Keep(b.w, b.store, second.Held))
	must(t, errors.Join(Put(context.Background(), b.h, b.store, b.keeper(), second.Paths), second.Close()))
	if got := b.print(t); got != want {
		t.Errorf("the second version left\n%s\nwant\n%s", got, want)
	}
	must(t, b.undo(second.Held))
	if now := b.print(t); now != before {
		t.Errorf("undone, it is\n%s\nand was\n%s", now, before)
	}
}

func TestAnEditedCommandFailsIfItsPreviousChangesCannotBeUndone(t *testing.T) {
	b := newBench(t)
	lost := changeset.Path{Path: "/data/found", Before: host.FileNode([]byte("gone from the journal")), After: host.Nothing(), Temp: ".golem-x"}
	lost.Before.Data, lost.Before.Blob = nil, lost.Before.Hash
	_, _, err := Run(context.Background(), b.h, b.command("/play", scriptWord, "/", "[]"), Options{Replaces: []changeset.Path{lost}, Blobs: b.store})
	if err == nil || !strings.Contains(err.Error(), "version before") {
		t.Errorf("it ended with %v", err)
	}
}
