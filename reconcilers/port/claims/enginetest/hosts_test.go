package enginetest

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/reconcilers/testkit/laws"
	"golem/reconcilers/undo/capture"
)

const (
	catalog        = "/var/checkpoints"
	failingVersion = "broken"
	trackedFile    = "src/main"
	// With editWord and a path, the test binary is a program that replaces that file with editedText.
	editWord, editedText = "edit", "EDITED=1\n"
)

func TestMain(m *testing.M) {
	if code, did := capture.Inside(os.Args); did {
		os.Exit(code)
	}
	if len(os.Args) == 3 && os.Args[1] == editWord {
		if err := errors.Join(os.RemoveAll(os.Args[2]), os.WriteFile(os.Args[2], []byte(editedText), 0o644)); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	m.Run()
}

// An appHost has git and a program "migrate", and may have docker.
type appHost struct {
	*applytest.TempHost
	migrate func()
	docker  *fake.Compose
	// hasEmptyRepository lets golem remove a checkout. The simulated git cannot tell that trackedFile is unchanged.
	hasEmptyRepository bool
}

// newAppHost returns a host that is ready for a way to declare a file in dir.
func newAppHost(t *testing.T, w way, dir string) *appHost {
	h := &appHost{TempHost: applytest.HostWith(t, nil)}
	h.prepare(t, w, dir)
	h.Arrange = func(opened *host.Host) {
		opened.Checkpoints = catalog
		laws.Programs(opened, func(c host.Command) (a fake.Answer, found bool, _ error) {
			switch {
			case c.Argv[0] == "migrate" && h.migrate != nil:
				h.migrate()
			case h.docker != nil:
				a, found = h.docker.Run(c.Stdin, c.Argv...)
				return a, found, nil
			}
			if slices.Contains(c.Argv, failingVersion) {
				a.Code = 1
			}
			return a, c.Argv[0] == "migrate", nil
		})
		h.addGit(t, opened)
	}
	return h
}

func (h *appHost) prepare(t *testing.T, w way, dir string) {
	for _, file := range []string{"/etc/found", "/var/found", dir + "/rows"} {
		h.WriteFile(t, file, firstText)
	}
	if w.isThere {
		h.WriteFile(t, path.Join(dir, w.file), firstText)
	}
}

// addGit gives a host a git whose repository has trackedFile.
func (h *appHost) addGit(t applytest.Tester, opened *host.Host) {
	others := opened.Exec
	opened.Exec = func(ctx context.Context, c host.Command) (host.Output, error) {
		switch {
		case c.Argv[0] != "git":
			return others(ctx, c)
		case slices.Contains(c.Argv, "--cached") && slices.Contains(c.Argv, "--modified"):
			listing := "H " + trackedFile + "\x00"
			if text, _ := os.ReadFile(path.Join(h.RootDir, c.Dir, trackedFile)); string(text) != firstText { // a missing file is changed, too
				listing += "C " + trackedFile + "\x00"
			}
			return host.Output{Stdout: []byte(listing)}, nil
		case c.Argv[1] == "checkout" && !h.hasEmptyRepository:
			h.WriteFile(t, path.Join(c.Dir, trackedFile), firstText)
		}
		a := fake.Git(h.RootDir+c.Dir, c.Argv[1:])
		if a.Code != 0 {
			return host.Output{}, &host.CommandError{Argv: c.Argv, Code: a.Code, Message: a.Err, Err: errors.New("git failed")}
		}
		return host.Output{Stdout: []byte(a.Out)}, nil
	}
}

// newPackageHost returns a host that can install toy, whose purge deletes /var/lib/toy.
func newPackageHost(t applytest.Tester) *appHost {
	packages := applytest.NewPkgHost(t)
	packages.Watched, packages.Machine.Archive = true, []*fake.Package{applytest.Pkg("toy", "1.0").With(fake.PurgesItsDirectory)}
	packages.InstallBase(t)
	h, withApt := &appHost{TempHost: packages.TempHost, hasEmptyRepository: true}, packages.Arrange
	h.Arrange = func(opened *host.Host) {
		withApt(opened)
		h.addGit(t, opened)
	}
	return h
}

// newCaptureHost returns a host on whose layers the test binary really runs.
func newCaptureHost(t *testing.T, w way) *appHost {
	if os.Getuid() != 0 {
		t.Skip("only root can lay layers over a host")
	}
	dir := t.TempDir() // where the test binary is, so that it can be linked
	h := &appHost{TempHost: &applytest.TempHost{Dir: dir, RootDir: filepath.Join(dir, "root")}}
	h.prepare(t, w, dataDir)
	program := h.RootDir + applytest.OwnProgram()
	err := errors.Join(os.MkdirAll(h.RootDir+"/proc", 0o755), os.MkdirAll(h.RootDir+"/dev", 0o755), os.MkdirAll(filepath.Dir(program), 0o755))
	if err == nil && os.Link(applytest.OwnProgram(), program) != nil {
		err = exec.Command("cp", applytest.OwnProgram(), program).Run()
	}
	if err != nil {
		t.Fatal(err)
	}
	h.Arrange = func(opened *host.Host) {
		opened.Booted, opened.Scratch = true, filepath.Join(dir, "scratch")
		opened.Exec = func(ctx context.Context, c host.Command) (host.Output, error) {
			if c.Cage == nil {
				return host.Output{}, fmt.Errorf("%q would run on this machine: %w", c.Argv, exec.ErrNotFound)
			}
			simulated := opened.Exec
			defer func() { opened.Exec = simulated }()
			opened.Exec = nil
			return opened.Do(ctx, c)
		}
		h.addGit(t, opened)
	}
	return h
}

// add appends to a file, as a program does.
func (h *appHost) add(t applytest.Tester, file, text string) {
	old, _ := os.ReadFile(h.RootDir + file) // a missing file is empty
	h.WriteFile(t, file, string(old)+text)
}

// contents returns the type and the content of each path beneath a directory.
func (h *appHost) contents(t *testing.T, dir string) map[string]string {
	all := map[string]string{}
	err := filepath.WalkDir(h.RootDir+dir, func(file string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		text, _ := os.ReadFile(file) // a directory has no text
		all[strings.TrimPrefix(file, h.RootDir)] = fmt.Sprintf("%v %q", e.Type(), text)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}
