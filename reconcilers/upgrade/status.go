package upgrade

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/undo/changeset"
	"golem/reconcilers/undo/watch"
)

// A status holds three versions of dpkg's status file: from before an upgrade or rollback, from after it, and the current
// one. An undo merges them by whole package entries, never line by line.
type status struct {
	before, now dpkg.Entries
	after       dpkg.Entries // nil if the step was interrupted before logging its result
	// original is the status file to restore. updates are the files that an interrupted dpkg left in /var/lib/dpkg/updates.
	// Their entries are already merged into status.now.
	original host.Node
	updates  []string
}

// readStatus reads dpkg's entries from a log and from the host. It returns nil if the step ended before logging the status file.
func readStatus(h *host.Host, native string, log *watch.Log) (*status, error) {
	all := slices.DeleteFunc(slices.Concat(log.Changes, log.Others), func(c watch.Change) bool { return c.Path != dpkg.StatusFile })
	if len(all) == 0 {
		return nil, nil
	}
	slices.SortFunc(all, func(a, b watch.Change) int { return a.Number - b.Number })
	s := &status{original: all[0].Before}
	text, err := textOf(s.original)
	if err != nil {
		return nil, err
	}
	s.before = dpkg.ParseEntries(native, text)
	if last := all[len(all)-1].After; last.Src != nil && !last.SameContent(s.original) {
		if text, err = textOf(last); err != nil {
			return nil, err
		}
		s.after = dpkg.ParseEntries(native, text)
	}
	s.now, s.updates, err = dpkg.ReadEntries(h, native)
	return s, err
}

// textOf returns the content of a logged file, or "" if the log does not have it.
func textOf(n host.Node) (string, error) {
	if n.Src == nil {
		return "", nil
	}
	src, err := n.Src()
	if err != nil {
		return "", fmt.Errorf("read the originals: %w", err)
	}
	defer src.Close()
	text, err := io.ReadAll(src)
	if err != nil {
		return "", fmt.Errorf("read the originals: %w", err)
	}
	if host.FileNode(text).Hash != n.Hash {
		return "", fmt.Errorf("read the originals: the bytes %s are damaged", host.ShortHash(n.Hash))
	}
	return string(text), nil
}

// merged returns dpkg's status entries for after the rollback. Packages in the first set get their old entry, and those
// in the second keep their current one. Any other entry is restored only if the upgrade alone changed it, for example
// by taking over one of the package's files or leaving a trigger pending.
func (s *status) merged(back, stay map[string]bool) dpkg.Entries {
	all := maps.Clone(s.now)
	for name := range back {
		all.Take(s.before, name)
	}
	for name, entry := range s.before {
		if back[name] || stay[name] || s.now[name] == entry {
			continue
		}
		was, is := s.before.Package(name), s.now.Package(name)
		isStepsWork := s.after != nil && s.now[name] == s.after[name]
		isInterrupted := is.Version == was.Version && (is.Unfinished() || strings.Contains(is.Triple, " triggers-"))
		if isStepsWork || isInterrupted {
			all.Take(s.before, name)
		}
	}
	return all
}

// changes returns the file changes that write entries to dpkg's status file, and delete its pending updates.
func (s *status) changes(h *host.Host, entries dpkg.Entries) ([]changeset.Path, error) {
	dirs := h.NewDirs()
	defer dirs.Close()
	var all []changeset.Path
	for _, at := range append([]string{dpkg.StatusFile}, s.updates...) {
		now, err := changeset.Look(h, dirs, at)
		if err != nil {
			return nil, err
		}
		to := host.Nothing()
		if at == dpkg.StatusFile {
			to = s.original
			if !maps.Equal(entries, s.before) {
				to = host.WithContent(s.original, []byte(entries.Text()))
				to.Src, to.Mtime = nil, 0
			}
			to.Links = 0
		}
		if host.Differs(now, to) != "" {
			all = append(all, changeset.Path{Path: host.Bytes(at), Before: now, After: to, Temp: replace.TempNameOf(at)})
		}
	}
	return all, nil
}
