package applytest

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sort"
	"strings"

	"golang.org/x/sys/unix"
)

// Fingerprint returns the content hash and metadata of every path in the tree. With times, it includes the modification
// times of regular files, but never those of directories.
func (h *TempHost) Fingerprint(t Tester, times bool) map[string]string {
	prints, program := map[string]string{}, OwnProgram()
	inodes := map[uint64][]string{}
	err := filepath.WalkDir(h.RootDir, func(p string, _ fs.DirEntry, err error) error {
		must(t, err)
		var st unix.Stat_t
		must(t, unix.Lstat(p, &st))
		name := strings.TrimPrefix(p, h.RootDir)
		if name == program {
			return nil // the copy of the test binary is large, and never changes
		}
		text := fmt.Sprintf("mode %o owner %d:%d", st.Mode, st.Uid, st.Gid)
		switch st.Mode & unix.S_IFMT {
		case unix.S_IFREG:
			data, err := os.ReadFile(p)
			must(t, err)
			text += fmt.Sprintf(" bytes %d %x", len(data), sha256.Sum256(data))
			if times {
				text += fmt.Sprintf(" mtime %d", st.Mtim.Nano())
			}
			inodes[st.Ino] = append(inodes[st.Ino], name)
		case unix.S_IFLNK:
			target, err := os.Readlink(p)
			must(t, err)
			text += " target " + target
		}
		prints[name] = text + xattrText(p) + flagsText(p, st.Mode)
		return nil
	})
	must(t, err)
	for _, names := range inodes {
		sort.Strings(names)
		for _, name := range names {
			prints[name] += " names " + strings.Join(names, ",")
		}
	}
	return prints
}

func xattrText(p string) string {
	buf := make([]byte, 4096)
	n, err := unix.Llistxattr(p, buf)
	if err != nil || n == 0 {
		return ""
	}
	names := strings.Split(strings.TrimSuffix(string(buf[:n]), "\x00"), "\x00")
	sort.Strings(names)
	text := ""
	for _, name := range names {
		value := make([]byte, 4096)
		n, err := unix.Lgetxattr(p, name, value)
		if err == nil {
			text += fmt.Sprintf(" %s=%x", name, value[:n])
		}
	}
	return text
}

// flagsText formats a path's chattr flags, or returns "" if it has none.
func flagsText(p string, mode uint32) string {
	const settable = 0xf8 // sync, immutable, append, nodump, noatime
	if mode&unix.S_IFMT != unix.S_IFREG && mode&unix.S_IFMT != unix.S_IFDIR {
		return ""
	}
	fd, err := unix.Open(p, unix.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return ""
	}
	defer unix.Close(fd)
	flags, err := unix.IoctlGetInt(fd, unix.FS_IOC_GETFLAGS)
	if err != nil || flags&settable == 0 {
		return ""
	}
	return fmt.Sprintf(" flags %x", flags&settable)
}

// Compare lists where two fingerprints differ.
func Compare(want, got map[string]string) string {
	var lines []string
	for p, text := range want {
		if other, ok := got[p]; !ok {
			lines = append(lines, fmt.Sprintf("%q is gone: %s", p, text))
		} else if other != text {
			lines = append(lines, fmt.Sprintf("%q\n  was %s\n  is  %s", p, text, other))
		}
	}
	for p, text := range got {
		if _, ok := want[p]; !ok {
			lines = append(lines, fmt.Sprintf("%q is new: %s", p, text))
		}
	}
	sort.Strings(lines)
	return strings.Join(lines, "\n")
}

// OwnProgram is the path of the test binary.
func OwnProgram() string {
	self, err := os.Executable()
	if err != nil {
		panic(err)
	}
	return self
}

// NoTemps fails the test if golem left a temporary file in the tree.
func (h *TempHost) NoTemps(t Tester) {
	err := filepath.WalkDir(h.RootDir, func(p string, _ fs.DirEntry, err error) error {
		if err == nil && strings.HasPrefix(filepath.Base(p), ".golem-") {
			t.Fatalf("%s was left", p)
		}
		return err
	})
	must(t, err)
}
