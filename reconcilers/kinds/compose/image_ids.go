package compose

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"

	"golem/reconcilers/port"
	"golem/state"
)

// imageReader implements port.ImageReader for a project.
type imageReader struct{}

func (imageReader) Stored(stored json.RawMessage) (port.ImageIDs, error) {
	var p struct {
		Services map[string]service `json:"Services"`
	}
	err := json.Unmarshal(stored, &p)
	ids := port.ImageIDs{"": ""} // the printed map names a release, so it keeps this entry of earlier golems
	for name, s := range p.Services {
		ids[name] = s.first().ImageID
	}
	return ids, err
}

func (imageReader) Shown(fields map[string]any) port.ImageIDs {
	ids := port.ImageIDs{}
	for name, s := range port.Fields(fields["services"]) {
		ids[name] = port.Str(port.Fields(s), "image_id")
	}
	return ids
}

// EditedFiles looks at the copies of the project's undeclared files, like its .env.
func (imageReader) EditedFiles(s *state.Step) (string, error) {
	if s.Before == nil {
		return "", nil
	}
	var was, is struct {
		Copies map[string]struct {
			Hash string `json:"Hash"`
		}
	}
	err := cmp.Or(json.Unmarshal(s.Before.After, &was), json.Unmarshal(s.After.After, &is))
	if err != nil || was.Copies == nil || maps.Equal(was.Copies, is.Copies) {
		return "", err
	}
	return fmt.Sprintf("%.16s", port.HashText(fmt.Sprint(is.Copies))), nil
}
