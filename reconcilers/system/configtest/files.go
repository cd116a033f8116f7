package configtest

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/host/rootfs"
)

// shared lists the paths whose change can affect the configuration test of any program.
var shared = []string{
	"/etc/passwd", "/etc/group", "/etc/hosts", "/etc/resolv.conf", "/etc/nsswitch.conf", "/etc/ssl", "/etc/ld.so.preload",
	"/usr/lib", "/usr/sbin", "/lib",
}

// AffectedBy reports whether changing the given paths can change the test's result. Symlinks in them must be resolved.
func (t Test) AffectedBy(h *host.Host, changed []string) bool {
	isChanged := func(p string) bool {
		return slices.ContainsFunc(changed, func(c string) bool { return c == p || host.Beneath(p, c) })
	}
	holdsChange := func(dir string) bool {
		return isChanged(dir) || slices.ContainsFunc(changed, func(c string) bool { return host.Beneath(c, dir) })
	}
	if slices.ContainsFunc(slices.Concat(t.reads, shared), holdsChange) {
		return true
	}
	if t.row.parse != nil {
		return false
	}
	if t.Unit != "" && slices.ContainsFunc(changed, func(c string) bool { return strings.Contains(c, "/"+t.Unit) }) {
		return true
	}
	root := rootfs.Root(h.Root)
	paths, _ := t.scanConfig(root)
	for named, isIncluded := range paths {
		for _, p := range []string{named, root.Real(named)} {
			if isChanged(p) || (isIncluded && holdsChange(p)) {
				return true
			}
		}
	}
	return false
}

// scanConfig walks the server's configuration. The first result has the absolute paths that it mentions or links to,
// like certificates and logs; the value is true for includes. The second maps each visited path to its content.
func (t Test) scanConfig(root rootfs.Root) (named map[string]bool, seen map[string]string) {
	const mostFiles, mostBytes = 5000, 1 << 20
	named, seen = map[string]bool{}, map[string]string{}
	for queue := slices.Clone(t.reads); len(queue) > 0 && len(seen) < mostFiles; queue = queue[1:] {
		at := queue[0]
		if _, isSeen := seen[at]; isSeen || strings.HasSuffix(at, "-available") { // files there count only if a link in "-enabled" points to them
			continue
		}
		text := root.Head(at, mostBytes)
		seen[at] = text
		if text == "" {
			for _, entry := range root.List(at) {
				below := path.Join(at, entry.Name())
				if queue = append(queue, below); entry.Type() == fs.ModeSymlink {
					named[root.Link(below)] = true
				}
			}
		}
		for line := range strings.Lines(text) {
			if !strings.Contains(line, "/") || strings.HasPrefix(strings.TrimSpace(line), "#") {
				continue
			}
			words := strings.FieldsFunc(line, func(r rune) bool { return r <= ' ' || strings.ContainsRune(`"';,=`, r) })
			for i, word := range words {
				if !path.IsAbs(word) {
					continue
				}
				isIncluded := i > 0 && strings.Contains(strings.ToLower(words[i-1]), "include")
				if isIncluded {
					queue = append(queue, root.Glob(word)...)
				}
				if star := strings.IndexByte(word, '*'); star >= 0 {
					word = path.Dir(word[:star])
				}
				word = path.Clean(word)
				named[word] = named[word] || isIncluded
			}
		}
	}
	return named, seen
}

// inputs returns the content of the configuration files, and the stat data of the paths in /etc that they mention, like
// certificates. It skips paths outside /etc: they are logs and data, and may be on a network mount.
func (t Test) inputs(h *host.Host) map[string]string {
	named, all := t.scanConfig(rootfs.Root(h.Root))
	for _, p := range slices.AppendSeq(slices.Collect(maps.Keys(all)), maps.Keys(named)) {
		var st unix.Stat_t
		if host.Beneath(p, "/etc") && unix.Stat(path.Join(h.Root, p), &st) == nil {
			all[p] += fmt.Sprint(host.StatOf(&st))
		}
	}
	return all
}

// trackSideEffects records the state of the paths that the test may create or chown, as nginx does with its logs and
// directories. cleanUp removes the new paths that are still empty, and restores the owners of directories.
func (t Test) trackSideEffects(root rootfs.Root) (cleanUp func() error) {
	if len(t.creates) == 0 {
		return func() error { return nil }
	}
	named, _ := t.scanConfig(root)
	paths := slices.AppendSeq(slices.Clone(t.creates), maps.Keys(named))
	for _, pattern := range t.creates {
		paths = append(paths, root.Glob(pattern)...)
	}
	before := map[string]fs.FileInfo{}
	for _, p := range paths {
		if info, err := os.Lstat(root.Path(p)); err == nil || errors.Is(err, fs.ErrNotExist) {
			before[root.Path(p)] = info
		}
	}
	return func() (err error) {
		for _, name := range slices.Backward(slices.Sorted(maps.Keys(before))) {
			err = errors.Join(err, restore(name, before[name]))
		}
		return err
	}
}

// restore undoes a configuration test's side effects on one path, given its earlier metadata, or nil if it did not
// exist.
func restore(name string, was fs.FileInfo) error {
	owner := func(info fs.FileInfo) int { return int(info.Sys().(*syscall.Stat_t).Uid) }
	now, err := os.Lstat(name)
	if err == nil {
		isEmptyFile := now.Mode().IsRegular() && now.Size() == 0
		switch {
		case was == nil && (isEmptyFile || now.IsDir()):
			err = os.Remove(name)
		case now.IsDir() && os.SameFile(was, now) && owner(was) != owner(now):
			err = os.Lchown(name, owner(was), -1)
		}
	}
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTEMPTY) {
		return nil
	}
	return err
}
