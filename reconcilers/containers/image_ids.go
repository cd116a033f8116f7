package containers

import (
	"encoding/json"

	"golem/internal/traits"
	"golem/reconcilers/port"
	"golem/state"
)

// imageReader implements traits.ImageReader for a container.
type imageReader struct{}

func (imageReader) Stored(stored json.RawMessage) (traits.ImageIDs, error) {
	var s containerState
	err := json.Unmarshal(stored, &s)
	return traits.ImageIDs{"": s.Image}, err
}

func (imageReader) Shown(fields map[string]any) traits.ImageIDs {
	return traits.ImageIDs{"": port.Str(fields, "image_id")}
}

// EditedFiles returns "": a container has no undeclared files.
func (imageReader) EditedFiles(*state.Step) (string, error) { return "", nil }
