package harness

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"golem/e2e/steady"
)

// A Box is a file tree, a journal and a scroll of a test's own.
type Box struct {
	T       *testing.T
	Dir     string
	Tree    string
	Journal string
	Scroll  string
	Env     []string
	Uid     int // 0: whoever runs the tests
}

func NewBox(t *testing.T) *Box {
	t.Helper()
	if _, err := Binary(); err != nil {
		t.Fatal(err)
	}
	dir, err := os.MkdirTemp("", "golem-box-") // t.TempDir is closed to other users
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := os.RemoveAll(dir); err != nil {
			t.Error(err)
		}
	})
	b := &Box{T: t, Dir: dir, Tree: filepath.Join(dir, "tree"), Journal: filepath.Join(dir, "state/planroom.db"), Scroll: filepath.Join(dir, "site.hcl")}
	b.Must(os.Chmod(dir, 0o755))
	b.Must(os.Mkdir(filepath.Join(dir, "tmp"), 0o700)) // a golem that is killed leaves its copy of a journal
	b.Must(os.Chmod(filepath.Join(dir, "tmp"), 0o777))
	b.Write("tree/etc/hostname", "host1\n")
	return b
}

func (b *Box) Must(err error) {
	b.T.Helper()
	if err != nil {
		b.T.Fatal(err)
	}
}

// Write writes a file below the box.
func (b *Box) Write(name, text string) {
	b.T.Helper()
	path := filepath.Join(b.Dir, name)
	b.Must(os.MkdirAll(filepath.Dir(path), 0o755))
	b.Must(os.WriteFile(path, []byte(text), 0o644))
}

func (b *Box) Read(name string) string {
	b.T.Helper()
	data, err := os.ReadFile(filepath.Join(b.Dir, name))
	b.Must(err)
	return string(data)
}

// Declare writes the scroll.
func (b *Box) Declare(text string) {
	b.T.Helper()
	b.Write("site.hcl", "name = \"web\"\n"+text)
}

// Print is the tree's fingerprint.
func (b *Box) Print() []string {
	b.T.Helper()
	lines, err := Fingerprint(b.Tree)
	b.Must(err)
	return lines
}

// Same wants the tree as it was.
func (b *Box) Same(when string, want []string) {
	b.T.Helper()
	if diff := Difference(want, b.Print()); diff != "" {
		b.T.Errorf("%s, the tree is not as it was:\n%s", when, diff)
	}
}

// Command is golem's, on the box.
func (b *Box) Command(args ...string) *exec.Cmd {
	bin, _ := Binary()
	cmd := exec.Command(bin, append(args, "--root", b.Tree, "--state", b.Journal)...)
	cmd.Env = append([]string{"PATH=" + os.Getenv("PATH"), "TERM=xterm", "HOME=" + b.Dir, "TMPDIR=" + filepath.Join(b.Dir, "tmp")}, b.Env...)
	cmd.Dir = b.Dir
	if b.Uid != 0 {
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uint32(b.Uid), Gid: uint32(b.Uid)}}
	}
	return cmd
}

// Run runs golem on the box.
func (b *Box) Run(args ...string) Answer {
	b.T.Helper()
	return b.Finish(b.Command(args...))
}

func (b *Box) Finish(cmd *exec.Cmd) Answer {
	b.T.Helper()
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	err := cmd.Run()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		b.T.Fatal(err)
	}
	return Answer{stdout.String(), stderr.String(), cmd.ProcessState.ExitCode()}
}

// Want runs golem on the box and wants an exit code.
func (b *Box) Want(code int, args ...string) Answer {
	b.T.Helper()
	a := b.Run(args...)
	if a.Code != code {
		b.T.Fatalf("golem %s: exit %d, want %d\n%s%s", strings.Join(args, " "), a.Code, code, a.Stdout, a.Stderr)
	}
	return a
}

func (b *Box) Apply() Answer { b.T.Helper(); return b.Want(0, "apply", "--auto-approve", b.Scroll) }
func (b *Box) Destroy() Answer {
	b.T.Helper()
	return b.Want(0, "destroy", "--auto-approve", "--name", "web")
}

// AsRoot skips a test that only root can run.
func AsRoot(t *testing.T, why string) {
	t.Helper()
	steady.NeedRoot(t, why)
}

// StrayFiles lists golem's temporary files below a directory.
func StrayFiles(t *testing.T, dir string) []string {
	t.Helper()
	var found []string
	err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if strings.HasPrefix(filepath.Base(path), ".") {
			found = append(found, path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

// MaxRSS is the most memory that an ended process held, in bytes.
func MaxRSS(cmd *exec.Cmd) int64 {
	return cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss << 10
}

// OwnPeak is the most memory that this process has held, in bytes. Linux counts it as that
// of every process that it starts (exec keeps the peak of the memory that was shared until
// then), so that less than it cannot be told apart.
func OwnPeak() int64 {
	var own syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &own); err != nil {
		return 0
	}
	return own.Maxrss << 10
}

// Sparse makes a file of a size that takes no room, with a few bytes at its end.
func Sparse(t *testing.T, path string, size int64) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|unix.O_TRUNC, 0o644)
	if err == nil {
		_, err = f.WriteAt([]byte("the end"), size-7)
	}
	if err == nil {
		err = f.Close()
	}
	if err != nil {
		t.Fatal(err)
	}
}
