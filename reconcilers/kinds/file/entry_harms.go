package file

import (
	"golem/reconcilers/host"
	"golem/reconcilers/kinds/file/edit"
	"golem/reconcilers/port"
	"golem/state"
)

// entryHarms returns a harm for each entry of t that the file's program may not read as it is meant. The file has the given
// layers after t.
func entryHarms(t *port.Turn, layers []state.Layer, file *host.Node) (all []port.Harm) {
	var at index
	for _, g := range t.Set {
		if g.Kind != EntryKind.Name || file.Type != host.File {
			continue
		}
		i := at.of(g.Key, layers)
		if i < 0 {
			continue
		}
		harm := edit.Misapplied(&layers[i], file.Data)
		if t.CreatesOrChanges(g.Key) {
			harm = edit.Doubt(&layers[i])
		}
		if harm != nil {
			all = append(all, *harm)
		}
	}
	return all
}
