package container

import (
	"encoding/json"

	"golem/reconcilers/port"
	"golem/state"
)

// imageReader implements port.ImageReader for a container.
type imageReader struct{}

func (imageReader) Stored(stored json.RawMessage) (port.ImageIDs, error) {
	var s containerState
	err := json.Unmarshal(stored, &s)
	return port.ImageIDs{"": s.Image}, err
}

func (imageReader) Shown(fields map[string]any) port.ImageIDs {
	return port.ImageIDs{"": port.Str(fields, "image_id")}
}

// EditedFiles returns "": a container has no undeclared files.
func (imageReader) EditedFiles(*state.Step) (string, error) { return "", nil }
