package compose

import (
	"fmt"
	"maps"
	"path"
	"slices"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/kit/listing"
	"golem/reconcilers/kit/place"
	"golem/reconcilers/port"
)

// A filePlanner compares the wanted files with the host and the last apply. It writes the result to the change and the view.
type filePlanner struct {
	*view
	*change
	left        *project  // after the last apply
	secretFiles *[]string // see port.Turn.SecretFiles
	skipped     []string  // paths that golem does not write, because a container may have
}

// planFiles plans to write the wanted files, and to restore the project's other managed paths to their state before
// golem. Each call replaces the result of the previous call.
func (fp *filePlanner) planFiles(wanted map[string]host.Node) error {
	fp.Files, fp.To.Files, fp.skipped, fp.future = nil, nil, nil, map[string]host.Node{}
	managed := map[string]*managedFile{}
	for i, f := range fp.left.Files {
		managed[string(f.Path)] = &fp.left.Files[i]
	}
	paths := slices.AppendSeq(slices.Collect(maps.Keys(wanted)), maps.Keys(managed))
	slices.Sort(paths)
	for _, p := range slices.Compact(paths) {
		if slices.ContainsFunc(fp.skipped, func(dir string) bool { return host.Beneath(p, dir) }) {
			continue
		}
		now, err := fp.look(p)
		if err != nil {
			return err
		}
		if want, isWanted := wanted[p]; !isWanted {
			fp.planRestore(*managed[p], now)
		} else if err := fp.planWrite(p, managed[p], now, want); err != nil {
			return err
		}
	}
	fp.To.HasSkippedFiles = len(fp.skipped) > 0
	return nil
}

// planWrite plans a wanted path. old is nil if golem does not manage the path yet.
func (fp *filePlanner) planWrite(p string, old *managedFile, now, want host.Node) error {
	if keys := fp.world.Claims(p); len(keys) > 0 && want.Type != host.Dir {
		return phrases.WithHint(fmt.Sprintf("%s declares %s, too", keys[0], host.Quoted(p)), "keep one of the two; variables for .env belong in `env`")
	}
	want = fp.keepClosed(p, old, now, want)
	f := managedFile{Path: host.Bytes(p), Written: want, Original: host.Stored(now)}
	if old != nil {
		f.Original = old.Original
	}
	isOwn := old != nil && now.SameContent(old.Written)
	isForeign := now.Type != host.Absent && !isOwn && !now.SameContent(want)
	isDeclaredAsBefore := old != nil && host.Differs(old.Written, want) == ""
	switch {
	case matches(now, want), isDeclaredAsBefore && !fp.hasDrifted(*old, now):
	case isForeign && (fp.isShared(p, want) || want.Type == host.Dir):
		fp.skipped = append(fp.skipped, p)
		if old == nil {
			return nil
		}
		f = *old
	case isForeign && !replace.Keepable(now.Type):
		return phrases.WithHint(fmt.Sprintf("%s is %s, and the project has a file there", host.Quoted(p), now.Type.Noun()), "move it away first")
	default:
		fp.addFileChange(p, now, withMetadataOf(now, want), old != nil && host.Differs(now, old.Written) != "")
	}
	fp.To.Files = append(fp.To.Files, f)
	return nil
}

// planRestore plans a path that golem no longer wants.
func (fp *filePlanner) planRestore(old managedFile, now host.Node) {
	p := string(old.Path)
	wasNeverChanged := matches(old.Original, old.Written)
	isEdited := now.Type != host.Absent && !now.SameContent(old.Written)
	mayHoldData := fp.isShared(p, old.Written) || !replace.Keepable(now.Type) || old.Written.Type == host.Dir
	switch {
	case wasNeverChanged || matches(now, old.Original) || fp.world.HasPathRecord(p):
	case isEdited && mayHoldData:
		fp.skipped = append(fp.skipped, p)
	default:
		fp.addFileChange(p, now, old.Original.Whole(), isEdited)
	}
}

func (fp *filePlanner) addFileChange(p string, now, to host.Node, isDrift bool) {
	fp.future[p] = to
	fp.Files = append(fp.Files, fileChange{Path: host.Bytes(p), Before: host.Stored(now), After: to, IsShared: fp.isShared(p, to), isDrift: isDrift})
}

// matches reports whether a path needs no change. An existing directory keeps its mode.
func matches(now, want host.Node) bool {
	return host.Differs(now, want) == "" || (now.Type == host.Dir && want.Type == host.Dir)
}

// hasDrifted reports whether a path differs from the version that golem wrote. Edits in a container's writable mount do
// not count, but a deletion does.
func (fp *filePlanner) hasDrifted(f managedFile, now host.Node) bool {
	return !matches(now, f.Written) && (now.Type == host.Absent || !fp.isShared(string(f.Path), f.Written))
}

// withMetadataOf returns a new version of a file, with the present owner and attributes: containers often need
// an owner of their own. An owner that want names takes precedence.
func withMetadataOf(now, want host.Node) host.Node {
	mode := host.DefaultFileMode
	if now.Type == host.File && want.Type == host.File {
		mode, want.Xattrs = now.Mode, now.Xattrs
		if want.UID == host.Any {
			want.UID, want.GID = now.UID, now.GID
		}
	}
	if want.Mode == host.Any {
		want.Mode = mode
	}
	return want
}

// isShared reports whether a container may write path p, because p is inside a writable bind mount before or after the
// change. A mount of the single file counts only if the file is large, binary, or declared empty (like Traefik's
// acme.json).
func (fp *filePlanner) isShared(p string, declared host.Node) bool {
	if fp.isForCompose(fp.view, p) {
		return false
	}
	now := fp.seen[p]
	isPlaceholder := declared.Type == host.File && declared.Size <= int64(len("{}\r\n"))
	isData := isPlaceholder || now.Size > host.InlineSize || slices.Contains(now.Data, 0)
	for _, version := range []project{*fp.left, fp.From, fp.To} {
		for _, s := range version.Services {
			if slices.ContainsFunc(s.Writes, func(source string) bool { return host.Beneath(p, source) || (isData && p == source) }) {
				return true
			}
		}
	}
	return false
}

// lostAccessWarning warns of the files that a service reads, and that the group or others can no longer read; "" if there
// are none. Secrets do not count, nor does the repair of a mode that somebody changed on the host.
func (fp *filePlanner) lostAccessWarning() string {
	const othersRead = 0o044
	lost := slices.DeleteFunc(slices.Clone(fp.Files), func(f fileChange) bool {
		p := string(f.Path)
		losesReaders := f.Before.Type == host.File && f.After.Type == host.File && f.Before.Mode&othersRead&^f.After.Mode != 0
		isForService := fp.To.reads(p) && !slices.Contains(*fp.secretFiles, p)
		return !losesReaders || !isForService || f.isDrift
	})
	if len(lost) == 0 {
		return ""
	}
	return listing.LostAccessWarning(string(lost[0].Path), lost[0].Before.Mode, lost[0].After.Mode, len(lost)-1)
}

// isForCompose reports whether a path is a compose file or .env. Editing such a file does not restart or rebuild a
// service just because it mounts or builds the whole directory.
func (c *change) isForCompose(v *view, p string) bool {
	isUsual := path.Dir(p) == v.dir && (path.Base(p) == envName || slices.Contains(defaultNames, path.Base(p)))
	return isUsual || slices.Contains(slices.Concat(c.From.ComposeFiles, c.To.ComposeFiles), v.declaredPath(p))
}

// prepareFiles finds missing parent directories, and checks that the files can be written. It makes the planned files
// visible to the glyphs that are planned later.
func (t *turn) prepareFiles() error {
	defer func() { t.Replacement = nil }()
	for _, f := range t.Files {
		p := string(f.Path)
		t.Replacement = &replace.Replacement{Path: p, From: f.Before, To: f.After}
		if err := place.FindParents(t.w, t.Turn); err != nil {
			return err
		}
		if err := place.CheckWritable(t.w, t.Turn); err != nil {
			return err
		}
		t.Parents, t.Touches = append(t.Parents, t.Replacement.Parents...), append(t.Touches, p)
		if f.isDrift && replace.Keepable(f.Before.Type) && !f.Before.SameContent(f.After) {
			t.Displaces = append(t.Displaces, port.KeptNote(p, f.Before, "changed by hand since golem wrote it"))
		}
		if !f.removesDirectory() {
			t.w.SetPlanned(p, f.After)
		}
	}
	for _, f := range slices.Backward(t.Files) {
		if !f.removesDirectory() {
			continue
		}
		names, err := t.w.Names(string(f.Path))
		if err != nil {
			return err
		}
		if len(names) == 0 {
			t.w.SetPlanned(string(f.Path), f.After)
		}
	}
	return nil
}

func (f fileChange) removesDirectory() bool {
	return f.Before.Type == host.Dir && f.After.Type == host.Absent
}
