package uses

import (
	"io"
	"iter"
	"os"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/reconcilers/port/claims"
	"golem/reconcilers/system/passwd"
	"golem/reconcilers/system/systemd"
)

// maxText is the most bytes that golem reads of one file, except an account file.
const maxText = 1 << 20

const (
	ownUnitDir  = "/etc/systemd/system"
	tmpfilesDir = "/etc/tmpfiles.d"
	crontabsDir = "/var/spool/cron"
)

// read returns a file's content after the planned changes. It returns "" if the file will be removed, is binary, or is
// unreadable.
func (v *view) read(name string) string {
	if slices.Contains(passwd.AllFiles, name) {
		return v.head(name, host.MaxEditSize)
	}
	return v.head(name, maxText)
}

func (v *view) head(name string, size int64) string {
	if v.willBeRemoved(name) || (v.IsUnread != nil && v.IsUnread(name)) {
		return ""
	}
	_, at := v.resolve(name)
	n, changes := v.planned(at)
	if !changes {
		if text, isDeclared := v.declaredText(at); isDeclared {
			return text[:min(size, int64(len(text)))]
		}
		n = v.look(at)
	}
	if n.Type != host.File {
		return ""
	}
	open := func() (io.ReadCloser, error) { return v.w.Host.OpenAt(at) }
	hasBytes := n.Src != nil || n.Data != nil || n.Local != "" || n.Blob != ""
	if hasBytes {
		open = func() (io.ReadCloser, error) { return replace.Open(n, v.w.Blobs) }
	}
	f, err := open()
	if err != nil {
		return ""
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, size))
	if err != nil || slices.Contains(text, 0) {
		return ""
	}
	return string(text)
}

// declaredText returns the new content of a managed file that the scroll has changed. A run removes glyphs first, so
// that change may not be planned yet.
func (v *view) declaredText(at string) (text string, isChanged bool) {
	record := v.w.Record(port.PathSort, at)
	if record == nil || len(record.Layers) != 1 {
		return "", false
	}
	old, g := record.Layers[0].Glyph, v.w.InForce(record.Layers[0].Key)
	if !claims.OfGlyph(g).Content {
		return "", false
	}
	text, hasText := g.Attrs["content"].(string)
	return text, hasText && old.Attrs["content"] != text
}

// look is like lstat, but does not follow symbolic links in the path's parent directories.
func (v *view) look(at string) host.Node {
	if IsRemote(v.w, at) || host.IsKernels(at) {
		return host.Nothing()
	}
	dirs := v.w.Host.NewDirs() // not the run's shared handles, which stay open and would block an unmount
	defer dirs.Close()
	n, err := dirs.Look(at)
	if err != nil {
		return host.Nothing()
	}
	return n
}

// settings lists the lines of a text that are neither empty nor comments.
func settings(text string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for line := range strings.Lines(strings.ReplaceAll(text, "\\\n", " ")) {
			line = strings.TrimSpace(line)
			isComment := line == "" || line[0] == '#' || line[0] == ';' || strings.HasPrefix(line, "//")
			if !isComment && !yield(line) {
				return
			}
		}
	}
}

// words splits a line of configuration, in any format, at whitespace and punctuation.
func words(line string) []string {
	return strings.FieldsFunc(line, func(r rune) bool { return strings.ContainsRune(" \t\"'`,;:=()<>[]{}|&!", r) })
}

// A listing has the files beneath a directory, each with the time of its last change.
type listing map[string]int64

// files returns the files at or beneath tops that were written after v.Since, or that this run will write. Units in
// /etc/systemd/system are included at any age.
func (v *view) files(tops ...string) []string { return v.filesSince(v.Since, tops...) }

func (v *view) filesSince(since int64, tops ...string) (all []string) {
	for _, top := range tops {
		_, top = v.resolve(top)
		present := port.Remember(v.w, "files in "+top, func() listing { return v.list(top, listing{}) })
		for at, mtime := range present {
			if n, changes := v.w.Planned(at); changes && n.Mtime != 0 {
				mtime = n.Mtime
			}
			if mtime >= since || host.Beneath(at, ownUnitDir) {
				all = append(all, at)
			}
		}
		for at, n := range v.w.Overlay {
			if n.Type == host.File && n.Mtime == 0 && host.Beneath(at, top) {
				all = append(all, at)
			}
		}
	}
	slices.Sort(all)
	return slices.DeleteFunc(slices.Compact(all), isCopy)
}

func (v *view) list(at string, all listing) listing {
	if v.disks.skipped[at] || path.Base(at) == ".git" {
		return all
	}
	full := path.Join(v.w.Host.Root, at)
	switch info, err := os.Lstat(full); {
	case err != nil:
	case info.IsDir():
		entries, _ := os.ReadDir(full) // a plan without root skips unreadable directories
		for _, e := range entries {
			if e.Type() != os.ModeSymlink || at == ownUnitDir {
				v.list(path.Join(at, e.Name()), all)
			}
		}
	case info.Mode().IsRegular() || isLinkedUnit(full):
		all[at] = info.ModTime().UnixNano()
	}
	return all
}

// isLinkedUnit reports whether a link brings in a unit from outside systemd's directories. Any other link is an alias or a mask.
func isLinkedUnit(link string) bool {
	target, err := os.Readlink(link)
	isOutsideUnitDirs := path.IsAbs(target) && !slices.Contains(host.UnitDirs, path.Dir(target))
	return err == nil && isOutsideUnitDirs && target != os.DevNull
}

// isCopy reports whether a file is a backup or a spare version, which no program reads.
func isCopy(at string) bool {
	ext := path.Ext(at)
	isSpare := strings.HasPrefix(ext, ".dpkg-") || strings.HasPrefix(ext, ".ucf-") || slices.Contains([]string{".bak", ".old", ".orig"}, ext)
	return isSpare || strings.HasSuffix(at, "~") || strings.HasSuffix(at, "-")
}

// unitOf returns the unit that a unit file or drop-in belongs to. It returns "" for other files, and for a drop-in
// whose unit is missing or being removed.
func (v *view) unitOf(at string) string {
	dir, unit := host.Split(at)
	if stem, isDropIn := strings.CutSuffix(path.Base(dir), ".d"); isDropIn && path.Ext(at) == ".conf" {
		if file := v.unitFile(stem); file == "" || v.willBeRemoved(file) {
			return ""
		}
		unit = stem
	}
	if systemd.Suffix(unit) == "" {
		return ""
	}
	return unit
}

// isCrontab reports whether a path is a system or user crontab.
func isCrontab(at string) bool {
	return at == "/etc/crontab" || path.Dir(at) == "/etc/cron.d" || host.Beneath(at, crontabsDir)
}

// cronJob returns the user and the command of a line in a crontab; "" for a line that sets a variable.
func cronJob(file, line string) (user, command string) {
	fields, timeFields := strings.Fields(line), 5
	if line[0] == '@' {
		timeFields = 1
	}
	switch {
	case len(fields) <= timeFields || !strings.ContainsRune("@*0123456789", rune(line[0])):
		return "", ""
	case host.Beneath(file, crontabsDir):
		return path.Base(file), strings.Join(fields[timeFields:], " ")
	}
	return fields[timeFields], strings.Join(fields[timeFields+1:], " ")
}
