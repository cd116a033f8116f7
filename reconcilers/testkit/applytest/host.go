package applytest

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
	"pgregory.net/rapid"

	"golem/reconcilers/host"
)

// A Tester is a testing.T or a rapid.T.
type Tester interface {
	Helper()
	Fatal(args ...any)
	Fatalf(format string, args ...any)
}

// must ends the test at an error.
func must(t Tester, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// A Cleaner is a Tester that can clean up.
type Cleaner interface {
	Tester
	Cleanup(do func())
}

// A TempHost is a throw-away host: a file tree and a journal beside it.
type TempHost struct {
	Dir     string
	RootDir string
	// Arrange, if set, configures the Host each time it is opened, for example with fake programs.
	Arrange func(*host.Host)
}

// NewTempHost returns an empty host. It prefers /dev/shm, because property tests create thousands of hosts.
func NewTempHost(t Tester) *TempHost {
	base := ""
	if st, err := os.Stat("/dev/shm"); err == nil && st.IsDir() && unix.Access("/dev/shm", unix.W_OK) == nil {
		base = "/dev/shm"
	}
	dir, err := os.MkdirTemp(base, "golem-law-")
	must(t, err)
	h := &TempHost{Dir: dir, RootDir: filepath.Join(dir, "root")}
	must(t, os.Mkdir(h.RootDir, 0o755))
	return h
}

// HostWith returns a host with the given files, which is removed when the test ends.
func HostWith(t *testing.T, files map[string]string) *TempHost {
	t.Helper()
	h := NewTempHost(t)
	t.Cleanup(h.Remove)
	for name, text := range files {
		h.WriteFile(t, name, text)
	}
	return h
}

// Remove deletes the host.
func (h *TempHost) Remove() { _ = os.RemoveAll(h.Dir) }

// WriteFile writes a file of the host, with its parent directories.
func (h *TempHost) WriteFile(t Tester, name, text string) {
	err := os.MkdirAll(filepath.Dir(h.RootDir+name), 0o755)
	must(t, errors.Join(err, os.WriteFile(h.RootDir+name, []byte(text), 0o644)))
}

// ReadFile returns the content of a file of the host.
func (h *TempHost) ReadFile(t *testing.T, name string) string {
	t.Helper()
	data, err := os.ReadFile(h.RootDir + name)
	if err != nil {
		t.Error(err)
	}
	return string(data)
}

// Content fails the test unless a file's content is want. If want is "", the file must not exist.
func (h *TempHost) Content(t *testing.T, name, want string) {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(h.RootDir, name))
	if string(data) != want || errors.Is(err, fs.ErrNotExist) != (want == "") {
		t.Fatalf("%s holds %q, want %q (%v)", name, data, want, err)
	}
}

// Contents returns every regular file's bytes.
func (h *TempHost) Contents(t *rapid.T) []string {
	var all []string
	for name := range h.Fingerprint(t, false) {
		if st, err := os.Lstat(h.RootDir + name); err == nil && st.Mode().IsRegular() {
			data, err := os.ReadFile(h.RootDir + name)
			must(t, err)
			all = append(all, string(data))
		}
	}
	return all
}

// Lose updates the list of texts that golem must not lose: it removes those that occur in the given file. Call it
// before the test itself overwrites or deletes that file.
func (h *TempHost) Lose(at string, tokens *[]string) {
	data, _ := os.ReadFile(at)
	*tokens = slices.DeleteFunc(slices.Clone(*tokens), func(token string) bool { return strings.Contains(string(data), token) })
}
