package file

import "golem/reconcilers/port"

// storeSources saves the glyphs' source files in the journal, so that a later rollback does not depend on them.
func storeSources(w *port.World, store port.Store, t *port.Turn) error {
	for _, part := range t.Step.Glyphs {
		if part.New == nil {
			continue
		}
		if err := storeRemote(w, store, part.New); err != nil {
			return err
		}
		for attr, file := range part.New.Files {
			ref, _ := part.New.Attrs[attr].(map[string]any)
			hash, _ := ref["sha256"].(string)
			if err := port.StoreLocal(store, file, hash); err != nil {
				return err
			}
		}
	}
	return nil
}
