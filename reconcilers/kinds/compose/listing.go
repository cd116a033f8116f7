package compose

import (
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/kit/listing"
	"golem/reconcilers/port"
)

// A fileListing shows a project's changed files in the plan.
type fileListing struct {
	*view
	*change
	name        string // of the project
	isUpdate    bool   // the project is neither added nor removed
	isSensitive bool   // content or source is sensitive, before or after the change
	secretFiles []string
}

func (t *turn) listing() fileListing {
	secret := t.glyph.Secret
	if old := t.OnlyLayer(); old != nil {
		secret = slices.Concat(secret, old.Glyph.Secret)
	}
	return fileListing{
		view: t.view, change: &t.change, name: t.name, isUpdate: t.Record != nil && len(t.Set) > 0,
		isSensitive: slices.Contains(secret, "content") || slices.Contains(secret, "source"), secretFiles: t.SecretFiles,
	}
}

// listedFiles returns the changes of the project's own files and links, without golem's files elsewhere on the host.
func (l fileListing) listedFiles() []fileChange {
	return slices.DeleteFunc(slices.Clone(l.Files), func(f fileChange) bool {
		p := string(f.Path)
		isGolems := p == unitPath(l.name) || p == backupItemPath(l.name) || slices.Contains(unitLinks(l.name), p)
		return isGolems || f.After.Type == host.Dir || f.removesDirectory()
	})
}

// isShown reports whether the plan shows each changed file. If a whole project is added or removed and no file is
// overwritten, the plan shows only the number of files.
func (l fileListing) isShown() bool {
	replacesFile := slices.ContainsFunc(l.listedFiles(), func(f fileChange) bool { return f.Before.Type != host.Absent && f.After.Type != host.Absent })
	return l.isUpdate || replacesFile
}

// text returns a line for each changed file, with its diff.
func (l fileListing) text() (string, error) {
	if !l.isShown() {
		return "", nil
	}
	var b strings.Builder
	for _, f := range l.listedFiles() {
		p := string(f.Path)
		b.WriteString(l.headingOf(f))
		if f.After.Type != host.File || f.Before.Hash == f.After.Hash {
			continue
		}
		if why := l.whyNotShown(f, b.Len()); why != "" {
			b.WriteString(listing.NotShown(why))
			continue
		}
		before, err := l.readNode(p, l.seen[p])
		if err != nil {
			return "", err
		}
		after, err := l.readNode(p, f.After)
		if err != nil {
			return "", err
		}
		b.WriteString(listing.Diff(l.isProtected(f), port.DiffContext, before, after))
	}
	return b.String(), nil
}

// headingOf returns the line that names a changed file, and its new owner if golem takes it from another user.
func (l fileListing) headingOf(f fileChange) string {
	line := listing.Line(l.shortPath(string(f.Path)), f.Before, f.After)
	replacesFile := f.Before.Type == host.File && f.After.Type == host.File
	if !replacesFile || f.Before.UID == f.After.UID {
		return line
	}
	return fmt.Sprintf("%s  owner %s → %s\n", strings.TrimSuffix(line, "\n"), l.world.Host.UserName(f.Before.UID), l.world.Host.UserName(f.After.UID))
}

// whyNotShown returns the reason why a file gets no diff; "" if it gets one. size is that of the listing so far.
func (l fileListing) whyNotShown(f fileChange, size int) string {
	switch p := string(f.Path); {
	case l.isSensitive, slices.Contains(l.secretFiles, p):
		return "it is sensitive"
	case l.world.HasPathRecord(p):
		return "another glyph managed it"
	}
	return listing.WhyTooLarge(f.Before, f.After, size)
}

// isProtected reports whether other users may not read a file, before or after the change.
func (l fileListing) isProtected(f fileChange) bool {
	nodes := []host.Node{f.Before, f.After}
	for _, dir := range l.To.Files {
		if host.Beneath(string(f.Path), string(dir.Path)) {
			nodes = append(nodes, dir.Written)
		}
	}
	return listing.IsProtected(l.world, string(f.Path), nodes...)
}
