// Package imageids is the contract by which the engine learns which images a resource runs. "apply --pull" gives an unchanged
// glyph new images, and rollbacks and --no-repeat treat those like the new commit of a git checkout.
package imageids

import (
	"encoding/json"

	"golem/state"
)

// IDs maps each service of a resource to its image's id. A resource without services uses the key "".
type IDs map[string]string

// ReturnIn reports whether a change from before to after switches a service to its image in ids.
func (ids IDs) ReturnIn(before, after IDs) bool {
	for name, id := range ids {
		if id != "" && after[name] == id && before[name] != id {
			return true
		}
	}
	return false
}

// A Reader decodes the formats of one sort of resources.
type Reader interface {
	// Stored reads the images from a resource's state in the journal, which is not empty.
	Stored(state json.RawMessage) (IDs, error)
	// Shown reads the images from a change's Before or After.
	Shown(fields map[string]any) IDs
	// EditedFiles returns a text that identifies the resource's undeclared files, if a step applied an edit of them, or else "".
	EditedFiles(s *state.Step) (string, error)
}

// Readers has a Reader for each sort that runs images. The package of that sort adds it while the program starts.
var Readers = map[string]Reader{}
