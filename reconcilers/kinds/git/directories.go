package git

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/kit/place"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/reconcilers/system/passwd"
	"golem/scrolls"
)

// This file reads the glyphs that set the owner or the mode of a checkout.

// directoryAt returns the directory glyph that declares a path, or nil.
func directoryAt(w *port.World, path string) *scrolls.Glyph {
	for _, key := range w.Claims(path) {
		if g := w.InForce(key); g != nil && g.Kind == "directory" {
			return g
		}
	}
	return nil
}

// recursiveAbove returns the nearest recursive directory glyph above a path that sets the given argument, or nil.
func recursiveAbove(w *port.World, path, attr string) *scrolls.Glyph {
	for _, dir := range slices.Backward(host.Ancestors(path)) {
		if g := directoryAt(w, dir); g != nil && g.Attrs["recursive"] == true && g.Attrs[attr] != nil {
			return g
		}
	}
	return nil
}

// givenUser returns the owner that a directory glyph declares for a checkout's own path, or "".
func givenUser(w *port.World, path string) string {
	if g := directoryAt(w, path); g != nil {
		return port.Str(g.Attrs, "owner")
	}
	return ""
}

// runnerFor returns a runner that asks a glyph's source, or clones it to a path. Its user is the glyph's, or else the
// given user. Until that user exists, golem's own user stands in, and the directory glyph hands the checkout over later.
func runnerFor(ctx context.Context, w *port.World, g *scrolls.Glyph, path string) (runner, error) {
	r, user := runner{w: w}.at(path), argumentsOf(g.Attrs).user
	var err error
	if user != "" {
		r.as, r.env, err = passwd.RunAs(ctx, w, user)
		return r, err
	}
	if r.as, r.env, err = passwd.RunAs(ctx, w, givenUser(w, path)); errors.As(err, new(*port.AttrError)) {
		return r, nil
	}
	return r, err
}

// foreseeDirectory lets a later directory glyph plan on the directory that a clone leaves.
func foreseeDirectory(ctx context.Context, w *port.World, c single.Change[Checkout]) error {
	if w.Applying || c.Glyph == nil || directoryAt(w, c.Resource) == nil {
		return nil
	}
	dir, err := w.Look(c.Resource)
	if _, isPlanned := w.Planned(c.Resource); err != nil || isPlanned {
		return err
	}
	r, err := runnerFor(ctx, w, c.Glyph, c.Resource)
	if err != nil {
		return nil //nolint:nilerr // this run creates the glyph's user, or Want has reported the error
	}
	if dir.Type != host.Dir {
		dir = host.Node{Type: host.Dir, Mode: host.DefaultDirMode, GID: r.user().GID}
	}
	dir.UID = r.user().UID
	w.SetPlanned(c.Resource, dir)
	return nil
}

// isSameUser reports whether two names or numbers may be one user. A user that does not exist yet may get any number.
func isSameUser(w *port.World, a, b string) bool {
	first, errFirst := w.Host.UserID(a)
	second, errSecond := w.Host.UserID(b)
	if errFirst == nil && errSecond == nil {
		return first == second
	}
	isNumber := func(name string) bool { _, err := strconv.Atoi(name); return err == nil }
	return a == b || isNumber(a) || isNumber(b)
}

// checkGivenUser refuses a `user` if a directory glyph gives the checkout to another.
func checkGivenUser(w *port.World, v view) error {
	user, given := argumentsOf(v.Glyph.Attrs).user, givenUser(w, v.Resource)
	if user == "" || given == "" || isSameUser(w, user, given) {
		return nil
	}
	return &port.AttrError{Attr: "user", Summary: "Checkout has two owners", Err: fmt.Errorf(
		"%s gives the checkout to %s, and git works only for the owner. Write user = %[2]q, or remove that owner", directoryAt(w, v.Resource).Key, given)}
}

// noteOwner says in the plan of a clone who gets the checkout, unless the glyph's own `user` decides that.
func noteOwner(w *port.World, v view, t *target) {
	own := w.Host.UserName(w.Host.UID)
	user, given := argumentsOf(v.Glyph.Attrs).user, givenUser(w, v.Resource)
	above := recursiveAbove(w, v.Resource, "owner")
	switch {
	case v.Now.is():
	case user != "":
		own = user
	case given != "":
		own = given
		t.AddNote("it goes to " + given + ", the directory's owner")
	case above != nil && !isSameUser(w, own, port.Str(above.Attrs, "owner")):
		t.AddNote(fmt.Sprintf("it stays %s's despite %s, unless you write user = %q", own, above.Key, port.Str(above.Attrs, "owner")))
	}
	if v.Now.Dir != nil && given == "" && !owns(w, own, *v.Now.Dir) {
		t.AddNote(own + " becomes the directory's owner")
	}
}

const (
	groupWrites  = 0o020
	othersWrites = 0o002
)

// warnOfWriters returns a warning if a group can write a checkout's repository after the run, or nothing.
func warnOfWriters(w *port.World, v view) []port.Warning {
	if w.Applying || v.NoObserve {
		return nil
	}
	who, how := declaredWriters(w, v.Resource)
	if who == "" {
		who, how = presentWriters(w, v.Resource)
	}
	if who == "" {
		return nil
	}
	return []port.Warning{{Argument: "path", Standing: true, Message: fmt.Sprintf(
		"%s can write the checkout, and so can make git run any program as the checkout's owner. %s", who, how)}}
}

// declaredWriters names the group to which a directory or access glyph opens a checkout, and says how to close it.
func declaredWriters(w *port.World, path string) (who, how string) {
	for _, g := range w.Glyphs {
		if g.Kind != "access" || g.Attrs["group"] == nil || !strings.Contains(port.Str(g.Attrs, "perms"), "w") {
			continue
		}
		if at := port.Str(g.Attrs, "path"); at == path || (g.Attrs["recursive"] == true && host.Beneath(path, at)) {
			return "The group " + port.Str(g.Attrs, "group"), fmt.Sprintf("Limit %s to the directories that hold data.", g.Key)
		}
	}
	for _, attr := range []string{"mode", "file_mode"} {
		g := directoryAt(w, path)
		if g == nil || g.Attrs[attr] == nil {
			g = recursiveAbove(w, path, attr)
		}
		if g == nil {
			continue
		}
		if mode, ok := place.ModeOf(scrolls.Attrs{"mode": g.Attrs[attr]}); ok && mode&(groupWrites|othersWrites) != 0 {
			return writersText(mode, port.Str(g.Attrs, "group")),
				fmt.Sprintf("Write %s = %q in %s, and open only the directories that hold data.", attr, host.ModeText(mode&^(groupWrites|othersWrites)), g.Key)
		}
	}
	return "", ""
}

// presentWriters is like declaredWriters, for the modes on the host that no glyph sets. It ignores the owner's private
// group, to which the umask of many systems opens every file.
func presentWriters(w *port.World, path string) (who, how string) {
	for _, at := range []string{path, path + "/.git", path + "/.git/config", path + "/.git/hooks"} {
		n, err := w.Look(at) // checkouts.Look has reported any error
		own := directoryAt(w, at)
		isDeclared := own != nil && own.Attrs["mode"] != nil
		hasMode := (n.Type == host.Dir || n.Type == host.File) && n.Mode != host.Any
		if err != nil || isDeclared || !hasMode {
			continue
		}
		group := w.Host.GroupName(n.GID)
		isPrivate := group == w.Host.UserName(n.UID)
		if n.Mode&othersWrites != 0 || (n.Mode&groupWrites != 0 && !isPrivate) {
			return writersText(n.Mode, group), "Close it: chmod go-w " + host.Quoted(at)
		}
	}
	return "", ""
}

func writersText(mode int, group string) string {
	switch {
	case mode&othersWrites != 0:
		return "Its group and every other user"
	case group == "":
		return "Its group"
	}
	return "The group " + group
}
