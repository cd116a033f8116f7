// Package selfcopy keeps golem on a host for the modules' timers and scripts. A host that only --on reaches has no other golem
// that lasts.
//
// Each user, like "restic" or "postgresql-shop", has a directory of its own, which its module's undo deletes. The binaries in
// them are hard links to one file. So no module needs to know the others, which may be released copies or belong to
// other scrolls (docs/design/databases.md).
package selfcopy

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/system/dpkg"
)

// revision follows the release in a directory's file "version". Raise it if the modules need a new command before the next release.
const revision = "+1"

// A Copy is one user's golem.
type Copy struct {
	dir     string
	version string // that the user needs
	self    string // the running golem
}

// For returns a user's copy of the running golem, which has the given version.
func For(user, version string) Copy { return copyIn("/usr/local/lib", user, version, "/proc/self/exe") }

func copyIn(lib, user, version, self string) Copy {
	release, _, _ := strings.Cut(version, "+")
	return Copy{dir: filepath.Join(lib, "golem-"+user), version: release + revision, self: self}
}

// Exists reports whether a user has a copy, of any release.
func Exists(user string) bool { return versionIn(For(user, "").dir) != "" }

// versionIn returns the version of the golem in a directory, or "" if it has none.
func versionIn(dir string) string {
	version, err := os.ReadFile(dir + "/version")
	if _, statErr := os.Lstat(dir + "/golem"); err != nil || statErr != nil {
		return ""
	}
	return strings.TrimSpace(string(version))
}

func isAtLeast(version, least string) bool {
	return version != "" && dpkg.CompareVersions(version, least) >= 0
}

// Check fails if the copy is missing or of an older release. So two people with different golems do not replace each other's
// copy in turn.
func (c Copy) Check() error {
	if !isAtLeast(versionIn(c.dir), c.version) {
		return fmt.Errorf("%s lacks golem %s: run golem apply", c.dir, strings.TrimSuffix(c.version, revision))
	}
	return nil
}

// Install links the copy to another user's, if that is new enough. Otherwise it copies the running golem.
func (c Copy) Install() error {
	if err := errors.Join(os.MkdirAll(c.dir, 0o755), os.Chmod(c.dir, 0o755)); err != nil {
		return err
	}
	version, isLinked := c.link()
	if !isLinked {
		version = c.version
		if err := c.copySelf(); err != nil {
			return host.Wrap(err, "copy golem to", c.dir)
		}
	}
	err := host.ReplaceFile(c.dir+"/version", ".new-*", func(f *os.File) error {
		_, err := f.WriteString(version + "\n")
		return errors.Join(err, f.Chmod(0o644), f.Sync())
	})
	return errors.Join(err, host.SyncDir(c.dir))
}

// link returns the version that it has linked to. A link fails if the other directory is on another file system.
func (c Copy) link() (version string, isLinked bool) {
	others, _ := filepath.Glob(filepath.Join(filepath.Dir(c.dir), "golem-*")) // only a malformed pattern is an error
	temporary := fmt.Sprint(c.dir, "/.golem-", os.Getpid())
	defer os.Remove(temporary)
	for _, other := range others {
		version = versionIn(other)
		if other != c.dir && isAtLeast(version, c.version) && os.Link(other+"/golem", temporary) == nil {
			return version, os.Rename(temporary, c.dir+"/golem") == nil
		}
	}
	return "", false
}

func (c Copy) copySelf() error {
	self, err := os.Open(c.self)
	if err != nil {
		return err
	}
	defer self.Close()
	return host.ReplaceFile(c.dir+"/golem", ".golem-*", func(f *os.File) error {
		_, err := io.Copy(f, self)
		return errors.Join(err, f.Chmod(0o755), f.Sync())
	})
}
