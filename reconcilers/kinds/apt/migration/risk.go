// Package migration knows which packages migrate their data when they get a new version (ADR 0178).
//
//   - risk.go decides whether an update may migrate data, and words the warnings. servers.go lists the known servers.
//   - dbconfig.go finds the dumps of dbconfig-common, and remembers the version of a database whose package was rolled back.
//   - data.go names the data and the services of a checkpoint.
//   - services.go finds the services that a change of version has stopped.
package migration

import (
	"cmp"
	"slices"
	"strings"

	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/scrolls"
	"golem/state"
)

// An Update is the change of a package from an older version to a newer one. An empty version means not installed.
type Update struct{ Name, From, To string }

// A Risk says why an update may migrate data.
type Risk struct {
	Update
	// Dir holds the data. It is "" if golem does not know the place.
	Dir           string
	UsesDbconfig  bool
	HasCheckpoint bool
}

// RiskOf returns nil if golem knows of no migration. installed is the package's entry in dpkg, and may be nil.
// patterns are those of converts_data.
func RiskOf(w *port.World, u Update, installed *dpkg.Package, hasCheckpoint bool, patterns []string) *Risk {
	r := &Risk{Update: u, Dir: serverData(w, u)}
	changesVersion := u.From != "" && u.To != ""
	r.UsesDbconfig = changesVersion && usesDbconfig(installed)
	r.HasCheckpoint = changesVersion && hasCheckpoint
	isNamed := changesVersion && Matches(u.Name, strings.Join(patterns, " "))
	if dir := "/var/lib/" + u.Name; r.Dir == "" && isNamed && holdsData(w, dir) {
		r.Dir = dir
	}
	isKnown := isNamed || r.UsesDbconfig || r.HasCheckpoint
	if !isKnown && r.Dir == "" {
		return nil
	}
	return r
}

// HasCheckpoint reports whether a glyph, which may be nil, names its data.
func HasCheckpoint(g *scrolls.Glyph) bool {
	return g != nil && len(port.Strings(g.Attrs, checkpoint.Argument)) > 0
}

// GlyphOf returns the glyph, of any scroll, that names a package's data, or nil. A recovery knows only the glyphs of the
// package's last change, and those lack a later edit of the argument checkpoint.
func GlyphOf(w *port.World, name string) *scrolls.Glyph {
	for _, layer := range cmp.Or(w.Record(port.PackageSort, name), &state.Record{}).Layers {
		if g := cmp.Or(w.InForce(layer.Key), layer.Glyph); HasCheckpoint(g) {
			return g
		}
	}
	return nil
}

// HadCheckpoint reports whether a glyph named a package's data at the package's last change.
func HadCheckpoint(w *port.World, name string) bool {
	record := w.Record(port.PackageSort, name)
	return record != nil && slices.ContainsFunc(record.Layers, func(l state.Layer) bool { return HasCheckpoint(l.Glyph) })
}

func (r *Risk) place() string {
	if r.Dir == "" {
		return ""
	}
	return " in " + r.Dir
}

// Data names the data, like "the data of redis-server in /var/lib/redis".
func (r *Risk) Data() string { return "the data of " + r.Name + r.place() }

// BeforeUpdate returns the plan's warning for an update without a checkpoint.
func (r *Risk) BeforeUpdate() string {
	text := "the new version may convert its data" + r.place()
	if r.UsesDbconfig {
		text += ", since it uses dbconfig-common"
	}
	if r.HasCheckpoint {
		return text + ", and this run takes no checkpoint"
	}
	return text + "; back that up first, or name it in the argument checkpoint of the package's apt block"
}

// BeforeDowngrade returns the plan's warning for a return to the older version that leaves the data as it is.
func (r *Risk) BeforeDowngrade() string {
	return r.Data() + " may be converted, so that the old version cannot read it"
}

// WayBack tells how to run the older version again without a checkpoint. command restores that version's code.
func (r *Risk) WayBack(w *port.World, command string) string {
	if dumps := dumpsOf(w.Host, r.Update); r.UsesDbconfig && len(dumps) > 0 {
		return "restore " + r.Data() + " from the dump " + port.SomeNames(dumps) + ", and then run " + command
	}
	return "stop its services, restore " + r.Data() + " from your own backup, and then run " + command
}
