package port

import (
	"encoding/json"

	"golem/state"
)

// ImageIDs maps each service of a resource to its image's id. A resource without services uses the key "".
type ImageIDs map[string]string

// ReturnIn reports whether a change brings back one of these images: a service has that image after the change, but not before.
func (ids ImageIDs) ReturnIn(before, after ImageIDs) bool {
	for name, id := range ids {
		if id != "" && after[name] == id && before[name] != id {
			return true
		}
	}
	return false
}

// An ImageReader tells the engine which images a kind's resources run. "apply --pull" gives an unchanged glyph new images, and
// rollbacks and --no-repeat treat those like the new commit of a git checkout.
type ImageReader interface {
	// Stored reads the images from a resource's state in the journal, which is not empty.
	Stored(state json.RawMessage) (ImageIDs, error)
	// Shown reads the images from a change's Before or After.
	Shown(fields map[string]any) ImageIDs
	// EditedFiles returns a text that identifies the resource's undeclared files, if a step applied an edit of them, or else "".
	EditedFiles(s *state.Step) (string, error)
}
