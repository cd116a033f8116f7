package containers

import (
	"encoding/json"

	"golem/internal/imageids"
	"golem/reconcilers/port"
	"golem/state"
)

func init() { imageids.Readers[Sort] = imageReader{} }

// imageReader implements imageids.Reader for a container.
type imageReader struct{}

func (imageReader) Stored(stored json.RawMessage) (imageids.IDs, error) {
	var s containerState
	err := json.Unmarshal(stored, &s)
	return imageids.IDs{"": s.Image}, err
}

func (imageReader) Shown(fields map[string]any) imageids.IDs {
	return imageids.IDs{"": port.Str(fields, "image_id")}
}

// EditedFiles returns "": a container has no undeclared files.
func (imageReader) EditedFiles(*state.Step) (string, error) { return "", nil }
