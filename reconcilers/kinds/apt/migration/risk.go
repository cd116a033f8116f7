// Package migration knows which packages migrate their data when they get a new version (docs/design/checkpoints.md).
//
//   - risk.go decides whether an update may migrate data, and words the warnings. servers.go lists the known servers.
//   - dbconfig.go finds the databases and dumps of dbconfig-common, and remembers the version of a database whose package was rolled back.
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
	HasCheckpoint bool // a glyph names the data
	// Found is the data that golem copies if no glyph has the argument checkpoint. isDeclined is true if that argument is empty.
	Found      []port.DataItem
	isDeclined bool
	unit       string // the server's unit, if another package ships that
}

// RiskOf returns nil if golem knows of no migration. installed is the package's entry in dpkg, and may be nil.
// patterns are those of converts_data. set has the package's glyphs in this run.
func RiskOf(w *port.World, u Update, installed *dpkg.Package, hasCheckpoint bool, patterns []string, set ...*scrolls.Glyph) *Risk {
	known, dir := dataAtRisk(w, u)
	r := &Risk{Update: u, Dir: dir, unit: known.Unit}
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
	r.isDeclined = !hasCheckpoint && slices.ContainsFunc(slices.Concat(set, glyphsOf(w, u.Name)), checkpoint.IsWritten)
	if !changesVersion || hasCheckpoint || r.isDeclined {
		return r
	}
	if r.Dir != "" && !known.IsNotCopied {
		r.Found = []port.DataItem{{Name: r.Dir, Path: r.Dir}}
	}
	if r.UsesDbconfig {
		r.Found = append(r.Found, localDatabases(w, u.Name)...)
	}
	return r
}

// CopiesFound reports whether a run copies the data in r.Found. r may be nil.
func (r *Risk) CopiesFound(w *port.World) bool {
	return r != nil && len(r.Found) > 0 && checkpoint.CopiesFoundData(w)
}

// IsAccepted reports whether the scroll or the command line asks for an update without a checkpoint.
func (r *Risk) IsAccepted(w *port.World) bool { return r.isDeclined || w.Host.SkipsCheckpoints }

// HasCheckpoint reports whether a glyph, which may be nil, names its data.
func HasCheckpoint(g *scrolls.Glyph) bool {
	return g != nil && len(port.Strings(g.Attrs, checkpoint.Argument)) > 0
}

// GlyphOf returns the glyph, of any scroll, that names a package's data, or nil. A recovery knows only the glyphs of the
// package's last change, and those lack a later edit of the argument checkpoint.
func GlyphOf(w *port.World, name string) *scrolls.Glyph {
	all := glyphsOf(w, name)
	if at := slices.IndexFunc(all, HasCheckpoint); at >= 0 {
		return all[at]
	}
	return nil
}

func glyphsOf(w *port.World, name string) (all []*scrolls.Glyph) {
	for _, layer := range cmp.Or(w.Record(port.PackageSort, name), &state.Record{}).Layers {
		if g := cmp.Or(w.InForce(layer.Key), layer.Glyph); g != nil {
			all = append(all, g)
		}
	}
	return all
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

// BeforeUpdate returns the plan's warning for an update whose data golem cannot copy.
func (r *Risk) BeforeUpdate() string {
	text := "the new version may convert its data" + r.place()
	if r.UsesDbconfig {
		text += ", since it uses dbconfig-common"
	}
	if r.HasCheckpoint || len(r.Found) > 0 {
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
