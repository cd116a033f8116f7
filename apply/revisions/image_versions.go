package revisions

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"

	"golem/reconcilers/port"
	"golem/state"
)

// "apply --pull" gives an unchanged glyph new images. Rollbacks and --no-repeat treat those images like the new commit of a
// git checkout.

// storedImages reads the images from a resource's state in the journal. Most sorts have none.
func storedImages(sort string, stored json.RawMessage) (port.ImageIDs, error) {
	reader := port.TraitsOfSort(sort).Images
	if reader == nil || len(stored) == 0 {
		return nil, nil
	}
	return reader.Stored(stored)
}

// BringsBackImage reports whether a planned change switches a service to an image that a rollback's step has replaced.
func BringsBackImage(c *port.Change, rollback *state.Step) (bool, error) {
	undone, err := storedImages(rollback.Sort, rollback.Inverse)
	if err != nil || undone == nil {
		return false, err
	}
	reader := port.TraitsOfSort(rollback.Sort).Images
	return undone.ReturnIn(reader.Shown(port.Fields(c.Before)), reader.Shown(port.Fields(c.After))), nil
}

// pulledVersion returns a text that identifies the new images or undeclared files of an unchanged glyph, or "" if the step
// brought none.
func pulledVersion(s *state.Step, g state.StepGlyph) (string, error) {
	reader := port.TraitsOfSort(s.Sort).Images
	isReplaced := s.Status == state.Done && g.Op == state.Replace && g.Old != nil
	if reader == nil || !isReplaced || s.After == nil {
		return "", nil
	}
	was, wasErr := storedImages(s.Sort, s.Inverse)
	is, isErr := storedImages(s.Sort, s.After.After)
	if err := cmp.Or(wasErr, isErr); err != nil || port.CID(g.Old) != port.CID(g.New) {
		return "", err
	}
	if !maps.Equal(was, is) {
		return fmt.Sprint(is), nil
	}
	return reader.EditedFiles(s)
}
