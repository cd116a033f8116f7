// Package migration knows which packages migrate their data when they get a new version (ADR 0178).
//
//   - risk.go decides whether an update may migrate data, and words the warnings. servers.go lists the known servers.
//   - dbconfig.go finds the dumps of dbconfig-common, and remembers the version of a database whose package was rolled back.
//   - services.go finds the services that a change of version has stopped.
package migration

import (
	"strings"

	"golem/reconcilers/internal/checkpoint"
	"golem/reconcilers/internal/system/dpkg"
	"golem/reconcilers/port"
	"golem/scrolls"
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

// RiskOf returns nil if golem knows of no migration. installed and declared are the package's entry in dpkg and its glyph, and
// may be nil. patterns are those of converts_data.
func RiskOf(w *port.World, u Update, installed *dpkg.Package, declared *scrolls.Glyph, patterns []string) *Risk {
	r := &Risk{Update: u, Dir: serverData(w, u)}
	changesVersion := u.From != "" && u.To != ""
	r.UsesDbconfig = changesVersion && usesDbconfig(installed)
	r.HasCheckpoint = changesVersion && HasCheckpoint(declared)
	isNamed := changesVersion && Matches(u.Name, strings.Join(patterns, " "))
	if dir := "/var/lib/" + u.Name; r.Dir == "" && isNamed && holdsData(w, dir) {
		r.Dir = dir
	}
	if isKnown := isNamed || r.UsesDbconfig || r.HasCheckpoint; !isKnown && r.Dir == "" {
		return nil
	}
	return r
}

// HasCheckpoint reports whether a glyph, which may be nil, names its data.
func HasCheckpoint(g *scrolls.Glyph) bool {
	return g != nil && len(port.Strings(g.Attrs, checkpoint.Argument)) > 0
}

// GlyphOf returns the applied glyph that names a package's data, or nil.
func GlyphOf(w *port.World, name string) *scrolls.Glyph {
	if record := w.Record(port.PackageSort, name); record != nil {
		for _, layer := range record.Layers {
			if HasCheckpoint(layer.Glyph) {
				return layer.Glyph
			}
		}
	}
	return nil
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
	source := "your own backup"
	if dumps := dumpsOf(w.Host, r.Update); r.UsesDbconfig && len(dumps) > 0 {
		source = "the dump " + port.SomeNames(dumps)
	}
	return "restore " + r.Data() + " from " + source + ", and then run " + command
}
