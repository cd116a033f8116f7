package migration

import (
	"path"
	"slices"

	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/undo/changeset"
	"golem/scrolls"
)

// DataOf returns the data that a package's glyph names, with the package's own units. The engine adds those of the leaf.
func DataOf(w *port.World, g *scrolls.Glyph, p *dpkg.Package) (port.DataSet, error) {
	return withUnits(w, checkpoint.DataSetOf(g), p)
}

// FoundData is DataOf for the data in r.Found.
func (r *Risk) FoundData(w *port.World, key scrolls.Key, p *dpkg.Package) (port.DataSet, error) {
	set, err := withUnits(w, port.DataSet{Key: key, Items: r.Found}, p)
	if len(set.Services) == 0 && r.unit != "" {
		set.Services = []string{r.unit}
	}
	return set, err
}

func withUnits(w *port.World, set port.DataSet, p *dpkg.Package) (port.DataSet, error) {
	hasDatabase := slices.ContainsFunc(set.Items, func(item port.DataItem) bool { return item.Database != "" })
	files, err := p.Info().Paths(w.Host)
	for _, file := range changeset.UnitFiles(files) {
		unit := path.Base(file)
		isNeeded := checkpoint.IsAccessUnit(unit) || (hasDatabase && checkpoint.IsDatabaseUnit(unit))
		if !isNeeded && !slices.Contains(set.Services, unit) {
			set.Services = append(set.Services, unit)
		}
	}
	return set, err
}
