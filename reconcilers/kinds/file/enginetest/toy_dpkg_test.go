package enginetest

import (
	"crypto/md5"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"golem/reconcilers/testkit/applytest"
)

// The paths of the package "toy". It lists the first two in /bin, which is a link into /usr.
const (
	toyProgram  = "/usr/bin/toy"
	toyLink     = "/usr/bin/toy-alias"
	toyConffile = "/etc/toy.conf"
	toyUcf      = "/etc/toy.ucf"
	// No package ships toyDefaults. An upgrade may move it to toyMoved.
	toyDefaults = "/etc/default/toy"
	toyMoved    = "/etc/toy.defaults"
)

var toyPaths = []string{toyProgram, toyLink, toyConffile, toyUcf}

// A toyHost has one package, and changes its files and its database as dpkg --force-confold and ucf do. The booted
// test of originals holds the real ones to the same results.
type toyHost struct {
	*applytest.TempHost
	t       applytest.Tester
	version int
	status  string            // "" if the package is purged
	ships   map[string]string // the content of each path, or a link's target
}

func newToyHost(t applytest.Tester) *toyHost {
	h := &toyHost{TempHost: applytest.NewTempHost(t), t: t, ships: map[string]string{}}
	h.put(toyDefaults, "LANG=C\n", 0o644)
	h.must(os.MkdirAll(h.RootDir+"/usr/bin", 0o755), os.Symlink("usr/bin", h.RootDir+"/bin"))
	h.save()
	return h
}

func (h *toyHost) must(errs ...error) {
	if err := errors.Join(errs...); err != nil {
		h.t.Fatal(err)
	}
}

// toyFiles returns what a version ships.
func toyFiles(version int) map[string]string {
	text := fmt.Sprintf("MODE=plain\nVERSION=%d\n", version)
	return map[string]string{toyProgram: text, toyLink: fmt.Sprint("toy-", version), toyConffile: text, toyUcf: text}
}

func isConfiguration(path string) bool { return strings.HasPrefix(path, "/etc/") }

func (h *toyHost) drop(paths ...string) {
	for _, path := range paths {
		if err := os.Remove(h.RootDir + path); !errors.Is(err, fs.ErrNotExist) {
			h.must(err)
		}
	}
}

// put unpacks a file or the link, with the version's time.
func (h *toyHost) put(path, content string, mode fs.FileMode) {
	h.drop(path)
	if path == toyLink {
		h.must(os.Symlink(content, h.RootDir+path))
	} else {
		h.WriteFile(h.t, path, content)
		h.must(os.Chmod(h.RootDir+path, mode))
	}
	at := unix.NsecToTimeval(time.Unix(1e9+int64(h.version), 0).UnixNano())
	h.must(unix.Lutimes(h.RootDir+path, []unix.Timeval{at, at}))
}

// read returns the content of a file; "" if there is none.
func (h *toyHost) read(path string) string {
	data, err := os.ReadFile(h.RootDir + path)
	if !errors.Is(err, fs.ErrNotExist) {
		h.must(err)
	}
	return string(data)
}

// install installs the next version, which ships these files.
func (h *toyHost) install(files map[string]string) {
	h.version++
	for path, old := range h.ships {
		if _, stays := files[path]; stays {
			continue
		}
		if now := h.read(path); isConfiguration(path) && now != old && now != "" { // as rm_conffile does
			h.must(os.Rename(h.RootDir+path, h.RootDir+path+".dpkg-bak"))
		}
		h.drop(path)
	}
	for path, content := range files {
		if isConfiguration(path) {
			h.configure(path, content)
		} else {
			h.put(path, content, 0o755)
		}
	}
	h.status, h.ships = "install ok installed", maps.Clone(files)
	h.save()
}

// configure installs a configuration file. A new version gets the mode of the file that is there.
func (h *toyHost) configure(path, content string) {
	old, known := h.ships[path]
	now, mode := h.read(path), fs.FileMode(0o644)
	if st, err := os.Stat(h.RootDir + path); err == nil {
		mode = st.Mode()
	}
	switch {
	case now == content, known && old == content:
	case now == old:
		h.put(path, content, mode)
	case path == toyConffile:
		h.put(path+".dpkg-dist", content, mode)
	case now != "":
		h.put(path+".ucf-dist", content, mode)
	}
}

// upgrade installs the next version with all its files, except some.
func (h *toyHost) upgrade(without ...string) {
	files := toyFiles(h.version + 1)
	maps.DeleteFunc(files, func(path, _ string) bool { return slices.Contains(without, path) })
	h.install(files)
}

// remove removes the package, and with purge its configuration, too.
func (h *toyHost) remove(purge bool) {
	for path := range h.ships {
		if purge || !isConfiguration(path) {
			h.drop(path, path+".dpkg-dist", path+".ucf-dist")
			delete(h.ships, path)
		}
	}
	if h.status != "" {
		h.status = "deinstall ok config-files"
	}
	if purge {
		h.status = ""
	}
	h.WriteFile(h.t, "/var/log/dpkg.log", fmt.Sprintf("2026-01-01 10:00:00 remove toy:all %d <none>\n", h.version))
	h.save()
}

// moveDefaults does what a postinst does that moves a file and leaves a link.
func (h *toyHost) moveDefaults() {
	if st, err := os.Lstat(h.RootDir + toyDefaults); err == nil && st.Mode().IsRegular() {
		h.must(os.Rename(h.RootDir+toyDefaults, h.RootDir+toyMoved), os.Symlink("../toy.defaults", h.RootDir+toyDefaults))
	}
}

// edit adds a line to a file, if it is there.
func (h *toyHost) edit(path, line string) {
	if text := h.read(path); text != "" {
		h.must(os.WriteFile(h.RootDir+path, []byte(text+line+"\n"), 0))
	}
}

// save writes the databases of dpkg and ucf.
func (h *toyHost) save() {
	status := "Package: dpkg\nStatus: install ok installed\nVersion: 1.21\n\n"
	var list, sums, conffiles, ucfSums, ucfOwners string
	for _, path := range slices.Sorted(maps.Keys(h.ships)) {
		sum := fmt.Sprintf("%x", md5.Sum([]byte(h.ships[path])))
		switch path {
		case toyUcf:
			ucfSums, ucfOwners = sum+"  "+path+"\n", "toy \t "+path+"\n"
			continue
		case toyConffile:
			conffiles = "Conffiles:\n " + path + " " + sum + "\n"
		case toyProgram:
			sums = sum + "  bin/toy\n"
		}
		list += strings.TrimPrefix(path, "/usr") + "\n"
	}
	if h.status != "" {
		status += fmt.Sprintf("Package: toy\nStatus: %s\nVersion: %d\n%s\n", h.status, h.version, conffiles)
	}
	for name, text := range map[string]string{
		"dpkg/status": status, "dpkg/info/toy.list": list, "dpkg/info/toy.md5sums": sums,
		"ucf/hashfile": ucfSums, "ucf/registry": ucfOwners,
	} {
		h.WriteFile(h.t, filepath.Join("/var/lib", name), text)
	}
}

// print is the host's fingerprint without the databases.
func (h *toyHost) print(times bool) map[string]string {
	all := h.Fingerprint(h.t, times)
	maps.DeleteFunc(all, func(path, _ string) bool { return strings.HasPrefix(path, "/var") })
	return all
}
