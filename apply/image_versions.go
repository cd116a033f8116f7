package apply

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"

	"golem/reconcilers"
	"golem/reconcilers/port"
	"golem/state"
)

// "apply --pull" gives an unchanged container or compose project new images. Rollbacks and --no-repeat treat those images
// like the new commit of a git checkout.

// imageIDs maps each service of a compose project to its image's id. A container has the single key "".
type imageIDs map[string]string

// storedImages reads the images from a resource's state in the journal. Other sorts have none.
func storedImages(sort string, stored json.RawMessage) (imageIDs, error) {
	if hasImages := sort == "container" || sort == "compose"; !hasImages || len(stored) == 0 {
		return nil, nil
	}
	var s struct {
		Image    string
		Services map[string]struct {
			Containers [1]struct {
				ImageID string `json:"image_id"`
			}
		}
	}
	err := json.Unmarshal(stored, &s)
	ids := imageIDs{"": s.Image}
	for name, service := range s.Services {
		ids[name] = service.Containers[0].ImageID
	}
	return ids, err
}

// shownImages reads the images from a change's Before or After.
func shownImages(shown any) imageIDs {
	fields := port.Fields(shown)
	ids := imageIDs{"": port.Str(fields, "image_id")}
	for name, service := range port.Fields(fields["services"]) {
		ids[name] = port.Str(port.Fields(service), "image_id")
	}
	return ids
}

// returnIn reports whether a change from before to after switches a service to its image in ids.
func (ids imageIDs) returnIn(before, after imageIDs) bool {
	for name, id := range ids {
		if id != "" && after[name] == id && before[name] != id {
			return true
		}
	}
	return false
}

// pulledVersion returns a text that identifies the new images or undeclared files of an unchanged glyph, or "" if the step
// brought none.
func pulledVersion(s *state.Step, g state.StepGlyph) (string, error) {
	isReplaced := s.Status == state.Done && g.Op == state.Replace && g.Old != nil
	if !isReplaced || s.After == nil {
		return "", nil
	}
	was, wasErr := storedImages(s.Sort, s.Inverse)
	is, isErr := storedImages(s.Sort, s.After.After)
	if err := cmp.Or(wasErr, isErr); err != nil || reconcilers.CID(g.Old) != reconcilers.CID(g.New) {
		return "", err
	}
	if !maps.Equal(was, is) {
		return fmt.Sprint(is), nil
	}
	return editedFiles(s)
}

// editedFiles returns a text that identifies the undeclared files of a compose project, like its .env, if the step applied an
// edit of them.
func editedFiles(s *state.Step) (string, error) {
	if s.Sort != "compose" || s.Before == nil {
		return "", nil
	}
	var was, is struct {
		Copies map[string]struct{ Hash string }
	}
	err := cmp.Or(json.Unmarshal(s.Before.After, &was), json.Unmarshal(s.After.After, &is))
	if err != nil || was.Copies == nil || maps.Equal(was.Copies, is.Copies) {
		return "", err
	}
	return fmt.Sprintf("%.16s", port.HashText(fmt.Sprint(is.Copies))), nil
}
