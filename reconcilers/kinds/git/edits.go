package git

import (
	"context"
	"fmt"

	"golem/reconcilers/port"
)

// warnOfEdits returns a warning that names the edited and deleted tracked files of a checkout, or nothing. golem status reports
// the warning as drift. No apply repairs that drift, because golem never discards local changes.
func warnOfEdits(ctx context.Context, w *port.World, v view) []port.Warning {
	if w.Applying || v.NoObserve || !v.Now.observed {
		return nil
	}
	edited, err := editedFiles(ctx, w, v.Resource)
	message := fmt.Sprintf("The checkout has local changes in %s. golem leaves them, and so cannot move to another commit. "+
		"Commit and push them, or discard them.", port.SomeNames(edited))
	if err != nil {
		message = "golem cannot tell whether the checkout has local changes. " + port.Sentence(err)
	} else if len(edited) == 0 {
		return nil
	}
	return []port.Warning{{Argument: "version", Message: message, Standing: true}}
}

// editedFiles returns the names of the tracked files that differ from HEAD, except those that another glyph manages.
func editedFiles(ctx context.Context, w *port.World, dir string) (names []string, err error) {
	r, err := ownerOf(ctx, w, dir)
	if err != nil {
		return nil, err
	}
	records, err := r.status(ctx)
	if err != nil {
		return nil, err
	}
	for _, record := range records {
		name := record[min(len("XY "), len(record)):] // git status puts two letters and a space before each name
		file, err := r.absolute(name)
		if err != nil {
			return nil, err
		}
		if !r.manages(file) {
			names = append(names, name)
		}
	}
	return names, nil
}
