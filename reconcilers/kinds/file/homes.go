package file

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/passwd"
	"golem/scrolls"
)

// The uids of people, as opposed to system users and nobody.
const firstPersonUID, lastPersonUID = 1000, 60000

// maxWarningsPerHome keeps a copied tree from flooding the plan.
const maxWarningsPerHome = 10

// A home is the home directory of a person.
type home struct {
	user     string
	warnings int
}

// warnOfUnwritableInHome warns of a new file in a person's home that belongs to root only because no glyph names an owner.
func warnOfUnwritableInHome(w *port.World, t *port.Turn) {
	from, to := t.Replacement.From, t.Replacement.To
	isNewFile := from.Type == host.Absent && to.Type == host.File && len(t.Set) > 0
	mayGroupWrite := to.GID != 0 && to.GID != host.Any && to.Mode&0o020 != 0
	isWritableOnlyByRoot := to.UID == 0 && to.Mode&0o002 == 0 && !mayGroupWrite
	if w.Applying || !isNewFile || !isWritableOnlyByRoot {
		return
	}
	h := homeAround(w, t.Resource)
	namesOwner := func(key scrolls.Key) bool { return w.InForce(key).Attrs["owner"] != nil }
	if h == nil || h.warnings == maxWarningsPerHome || slices.ContainsFunc(w.Claims(t.Resource), namesOwner) {
		return
	}
	h.warnings++
	advice := fmt.Sprintf("Write owner = %q", h.user)
	if !slices.ContainsFunc(t.Set, func(g *scrolls.Glyph) bool { return g.Kind == FileKind.Name }) {
		advice = fmt.Sprintf("Add file %q { owner = %q }", t.Resource, h.user)
	}
	t.Warnings = append(t.Warnings, port.Warning{Argument: "path", Message: fmt.Sprintf(
		`This new file in the home of %s will belong to root, so %[1]s cannot write it. %s, or owner = "root" if that is meant.`, h.user, advice)})
}

// homeAround returns the innermost home that contains a path, or nil.
func homeAround(w *port.World, path string) *home {
	homes := port.Remember(w, "homes of people", func() map[string]*home { return readHomes(w) })
	for _, dir := range host.Ancestors(path) {
		if h := homes[dir]; h != nil {
			return h
		}
	}
	return nil
}

// readHomes returns the homes of the host's people, and of those that the scroll creates, by directory. It resolves no
// links, because a home may be on a dead network mount.
func readHomes(w *port.World) map[string]*home {
	homes, exists := map[string]*home{}, map[string]bool{}
	for line := range strings.Lines(port.ReadOrEmpty(w.Host, passwd.PasswdFile)) {
		name, uid := passwd.Field(line, 0), passwd.Number(line, passwd.PasswdUID)
		exists[name] = true
		if uid >= firstPersonUID && uid <= lastPersonUID {
			homes[passwd.Field(line, passwd.PasswdHome)] = &home{user: name}
		}
	}
	for _, g := range w.Glyphs {
		isPerson := g.Kind == "user" && len(g.Key.Parts()) == 1 && g.Attrs["system"] != true
		if name := port.Str(g.Attrs, "name"); isPerson && !exists[name] && !port.Absent(g.Attrs) {
			homes[cmp.Or(port.Str(g.Attrs, "home"), "/home/"+name)] = &home{user: name}
		}
	}
	return homes
}
