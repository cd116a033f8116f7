package compose

import (
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/system/listing"
	"golem/reconcilers/port"
)

// listedFiles returns the changes of the project's own files and links, without golem's files elsewhere on the host.
func (t *turn) listedFiles() []fileChange {
	return slices.DeleteFunc(slices.Clone(t.Files), func(f fileChange) bool {
		p := string(f.Path)
		isGolems := p == unitPath(t.name) || p == backupItemPath(t.name) || slices.Contains(unitLinks(t.name), p)
		return isGolems || f.After.Type == host.Dir || f.removesDirectory()
	})
}

// hasListing reports whether the plan shows each changed file. If a whole project is added or removed and no file is
// overwritten, the plan shows only the number of files.
func (t *turn) hasListing() bool {
	replacesFile := slices.ContainsFunc(t.listedFiles(), func(f fileChange) bool { return f.Before.Type != host.Absent && f.After.Type != host.Absent })
	isUpdate := t.Record != nil && len(t.Set) > 0
	return isUpdate || replacesFile
}

// listing returns a line for each changed file, with its diff.
func (t *turn) listing() (string, error) {
	if t.NoDiff || !t.hasListing() {
		return "", nil
	}
	var b strings.Builder
	for _, f := range t.listedFiles() {
		p := string(f.Path)
		b.WriteString(t.headingOf(f))
		if f.After.Type != host.File || f.Before.Hash == f.After.Hash {
			continue
		}
		if why := t.whyNotShown(f, b.Len()); why != "" {
			b.WriteString(listing.NotShown(why))
			continue
		}
		before, err := t.readNode(p, t.seen[p])
		if err != nil {
			return "", err
		}
		after, err := t.readNode(p, f.After)
		if err != nil {
			return "", err
		}
		b.WriteString(listing.Diff(t.isProtected(f), port.DiffContext, before, after))
	}
	return b.String(), nil
}

// headingOf returns the line that names a changed file, and its new owner if golem takes it from another user.
func (t *turn) headingOf(f fileChange) string {
	line := listing.Line(t.shortPath(string(f.Path)), f.Before, f.After)
	replacesFile := f.Before.Type == host.File && f.After.Type == host.File
	if !replacesFile || f.Before.UID == f.After.UID {
		return line
	}
	return fmt.Sprintf("%s  owner %s → %s\n", strings.TrimSuffix(line, "\n"), t.w.Host.UserName(f.Before.UID), t.w.Host.UserName(f.After.UID))
}

// whyNotShown returns the reason why a file gets no diff; "" if it gets one. size is that of the listing so far.
func (t *turn) whyNotShown(f fileChange, size int) string {
	p, secret := string(f.Path), t.glyph.Secret
	if old := t.OnlyLayer(); old != nil {
		secret = slices.Concat(secret, old.Glyph.Secret)
	}
	switch {
	case slices.Contains(t.SecretFiles, p), slices.Contains(secret, "content"), slices.Contains(secret, "source"):
		return "it is sensitive"
	case t.w.HasPathRecord(p):
		return "another glyph managed it"
	}
	return listing.WhyTooLarge(f.Before, f.After, size)
}

// isProtected reports whether other users may not read a file, before or after the change.
func (t *turn) isProtected(f fileChange) bool {
	nodes := []host.Node{f.Before, f.After}
	for _, dir := range t.To.Files {
		if host.Beneath(string(f.Path), string(dir.Path)) {
			nodes = append(nodes, dir.Written)
		}
	}
	return listing.IsProtected(t.w, string(f.Path), nodes...)
}
