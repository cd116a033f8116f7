package passwd

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// UserID returns the uid of a user that a glyph names. While planning, it returns a placeholder for a user that an earlier
// glyph creates.
func UserID(w *port.World, g *scrolls.Glyph, attr, name string) (int, error) {
	uid, err := w.Host.UserID(name)
	return plannedID(w, g, attr, port.UserSort, name, uid, err, w.Declares(port.UserSort, name))
}

// GroupID is like UserID, for a group. The glyph of a new user can also create a group, with the user's name.
func GroupID(w *port.World, g *scrolls.Glyph, attr, name string) (int, error) {
	gid, err := w.Host.GroupID(name)
	maker := w.Declares(port.GroupSort, name)
	if maker == nil {
		if maker = w.Declares(port.UserSort, name); maker != nil && port.Str(maker.Attrs, "group") != "" {
			maker = nil
		}
	}
	return plannedID(w, g, attr, port.GroupSort, name, gid, err, maker)
}

// plannedID returns an account's id, or a placeholder if a glyph or package creates the account earlier in the run. The
// last three parameters are the result and error of looking it up on the host, and the glyph that declares it, or nil.
func plannedID(w *port.World, g *scrolls.Glyph, attr, sort, name string, id int, unknown error, maker *scrolls.Glyph) (int, error) {
	if unknown == nil && isDroppedLater(w, g, attr, name) {
		return id, nil
	}
	if maker != nil && port.Absent(maker.Attrs) && !w.Applying {
		return 0, &port.AttrError{
			Glyph: g, Attr: attr, Other: maker, Summary: "User or group is declared absent",
			Err: fmt.Errorf("%s declares that there is no %s %s: name another one here, or remove that", maker.Key, sort, name),
		}
	}
	if unknown == nil {
		return id, checkStays(w, g, attr, sort, name)
	}
	if err := checkMadeBefore(w, g, attr, sort, name, maker); err != nil || (maker != nil && !w.Applying) {
		return w.Host.PlaceholderFrom(sort, name, ""), err // "" because a glyph creates it, even if an earlier lookup assumed a package
	}
	if !w.Applying {
		if from := port.PackagesThatMayMake(w, g, name); from != "" {
			return w.Host.PlaceholderFrom(sort, name, from), nil
		}
	}
	summary := "Unknown " + sort
	if attr == "owner" {
		summary = "Unknown owner"
	}
	return 0, &port.AttrError{Attr: attr, Summary: summary, Err: unknown}
}

// isDroppedLater reports whether g's argument refers to an account only until later in this run. That happens if several
// blocks declare the same resource, and the block that used to name the account has not been updated yet.
func isDroppedLater(w *port.World, g *scrolls.Glyph, attr, name string) bool {
	whole := w.InForce(g.Key)
	if g.Shares == nil || whole == nil {
		return false
	}
	hasName := func(a scrolls.Attrs) bool { return a[attr] == name || slices.Contains(port.Strings(a, attr), name) }
	return hasName(g.Attrs) && !hasName(whole.Attrs)
}

// checkStays refuses a reference to an account that golem created and that no glyph declares any more. This run removes that
// account, or leaves it unmanaged.
func checkStays(w *port.World, g *scrolls.Glyph, attr, sort, name string) error {
	if w.Applying || !w.Located || w.Declares(sort, name) != nil {
		return nil
	}
	made := madeGlyph(w, sort, name)
	user := madeGlyph(w, port.UserSort, name)
	isRemovedWithUser := sort == port.GroupSort && user != nil && w.Declares(port.UserSort, name) == nil
	if made == nil && isRemovedWithUser && cameWithGroup(w, name) {
		made = user
	}
	if made == nil || made.OnUndeclare == "leave" {
		return nil
	}
	return &port.AttrError{
		Glyph: g, Attr: attr, Summary: "User or group is removed in this run",
		Err: fmt.Errorf(`golem created the %s %s, and this run removes it. `+
			`Declare %s again, or apply it once with on_undeclare = "leave" so that it stays`, sort, name, made.Key),
	}
}

// madeGlyph returns the glyph for which golem created a user or group, or nil if golem did not create the account.
func madeGlyph(w *port.World, sort, name string) *scrolls.Glyph {
	rec := w.Record(sort, name)
	if rec == nil || len(rec.Layers) == 0 || port.IsUnknown(rec.Found) {
		return nil
	}
	var found struct {
		There bool `json:"there"`
	}
	if json.Unmarshal(rec.Found, &found) != nil || found.There {
		return nil
	}
	return rec.Layers[0].Glyph
}

// cameWithGroup reports whether golem made a group of the user's name together with the user.
func cameWithGroup(w *port.World, user string) bool {
	var left, found struct {
		OwnGroup string `json:"own"`
	}
	rec := w.Record(port.UserSort, user)
	if rec == nil || json.Unmarshal(rec.After, &left) != nil || json.Unmarshal(rec.Found, &found) != nil {
		return false
	}
	return left.OwnGroup != "" && found.OwnGroup == ""
}

// checkMadeBefore refuses a user or group that is made only after the glyph that names it.
func checkMadeBefore(w *port.World, g *scrolls.Glyph, attr, what, name string, maker *scrolls.Glyph) error {
	if maker == nil || w.Applying || w.Before(maker.Key, g.Key) {
		return nil
	}
	return &port.AttrError{
		Glyph: g, Attr: attr, Other: maker, Summary: "Glyphs are in the wrong order",
		Err: fmt.Errorf("there is no %s %q here yet, and %s, which creates it, comes after this. golem applies glyphs in the order "+
			"written: move %s up, above this", what, name, maker.Key, maker.Key),
	}
}

// CheckOrder refuses a glyph that needs a user, group or path that only a later glyph creates. paths maps attributes to paths.
// The caller must report accounts and paths that are missing for other reasons.
func CheckOrder(w *port.World, g *scrolls.Glyph, attr, name string, paths map[string]string) error {
	if w.Applying {
		return nil
	}
	var late *port.AttrError
	if name != "" {
		var err error
		if attr == "group" {
			_, err = GroupID(w, g, attr, name)
		} else {
			_, err = UserID(w, g, attr, name)
		}
		if errors.As(err, &late) && late.Other != nil {
			return err
		}
	}
	for _, attr := range slices.Sorted(maps.Keys(paths)) {
		if err := checkPathOrder(w, g, attr, paths[attr]); err != nil {
			return err
		}
	}
	return nil
}

// checkPathOrder returns an error if g needs path p, and only a glyph later in the scroll creates it.
func checkPathOrder(w *port.World, g *scrolls.Glyph, attr, p string) error {
	if !path.IsAbs(p) || path.Clean(p) != p {
		return nil
	}
	at, err := w.Resolve(p, true)
	if err != nil {
		return nil //nolint:nilerr // the caller of CheckOrder reports this error
	}
	if n, err := w.Look(at.Real); err != nil || n.Type != host.Absent {
		return err
	}
	if comesAsParent := !w.Leads(g.Key, at.Real); comesAsParent {
		return nil
	}
	for _, key := range w.Claims(at.Real) {
		if !w.Before(g.Key, key) {
			continue
		}
		return &port.AttrError{
			Glyph: g, Attr: attr, Other: w.InForce(key), Summary: "Glyphs are in the wrong order",
			Err: fmt.Errorf("nothing is at %s yet, and %s, which creates it, comes after this. golem applies glyphs in the order written: "+
				"move %s up, above this", host.Quoted(at.Real), key, key),
		}
	}
	return nil
}
