package effect

import (
	"io"
	"maps"
	"os"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/rootfs"
	"golem/reconcilers/port"
)

// maxSettingsBytes limits a file whose settings golem compares. Lists of blocked domains have many megabytes.
const maxSettingsBytes = 64 << 20

// A view is the host's files as a server would read them, with other versions for some paths.
type view struct {
	root rootfs.Root
	// replaced has those versions, by paths without links.
	replaced map[string]fileVersion
	maxBytes int64
}

// A fileVersion is a file's text, a link's target, or a path's absence.
type fileVersion struct {
	text, target string
	isAbsent     bool
}

// versionOf returns the content of a node at a path. A content that is only known during the run is not known.
func (l *timeline) versionOf(file string, n host.Node) (v fileVersion, isKnown bool) {
	switch {
	case n.Type == host.Absent:
		return fileVersion{isAbsent: true}, true
	case n.Type == host.Link && path.IsAbs(string(n.Target)):
		return fileVersion{target: string(n.Target)}, true
	case n.Type == host.Link:
		return fileVersion{target: path.Join(path.Dir(file), string(n.Target))}, true
	case n.Type != host.File || n.Size > maxSettingsBytes:
		return v, false
	}
	data := n.Data
	if data == nil && n.Local != "" {
		data, _ = os.ReadFile(n.Local) // the hash below detects a failure
	} else if data == nil && n.Blob != "" && l.blobs != nil {
		if r, _, err := l.blobs.OpenBlob(n.Blob); err == nil {
			data, _ = io.ReadAll(r)
			r.Close()
		}
	}
	return fileVersion{text: string(data)}, host.FileNode(data).Hash == n.Hash
}

// real resolves the links in a path.
func (v view) real(file string) string {
	if len(v.replaced) == 0 {
		return v.root.Real(file)
	}
	const maxLinks = 40
	resolved, rest := "/", strings.Split(file, "/")
	for links := 0; len(rest) > 0 && links < maxLinks; {
		resolved, rest = path.Join(resolved, rest[0]), rest[1:]
		version, isReplaced := v.replaced[resolved]
		if !isReplaced {
			version.target = v.root.Link(resolved)
		}
		if version.target != "" {
			resolved, rest, links = "/", append(strings.Split(version.target, "/"), rest...), links+1
		}
	}
	return resolved
}

// read returns the text of a file whose path has no links.
func (v view) read(file string) string {
	if version, isReplaced := v.replaced[file]; isReplaced {
		return version.text
	}
	return v.root.Head(file, v.maxBytes)
}

// glob returns the paths that match a pattern, sorted.
func (v view) glob(pattern string) []string {
	found := v.root.Glob(pattern)
	if len(v.replaced) == 0 {
		return found
	}
	if !port.IsPattern(pattern) {
		if _, isReplaced := v.replaced[v.real(pattern)]; isReplaced {
			found = []string{pattern}
		}
	} else {
		found = slices.AppendSeq(found, maps.Keys(v.replaced))
	}
	found = slices.DeleteFunc(found, func(file string) bool { return v.replaced[file].isAbsent || !matcherOf(file)(pattern) })
	return slices.Compact(slices.Sorted(slices.Values(found)))
}

// isDir reports whether a path is a directory, or has replaced files in it.
func (v view) isDir(file string) bool {
	if info, err := os.Stat(v.root.Path(file)); err == nil {
		return info.IsDir()
	}
	return slices.ContainsFunc(slices.Collect(maps.Keys(v.replaced)), func(other string) bool { return path.Dir(other) == file })
}
