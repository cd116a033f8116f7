package compose

import (
	"fmt"
	"testing"

	"golem/reconcilers/host"
	"golem/state"
)

func TestTheEngineReadsAProjectsImagesFromTheJournalAndThePlan(t *testing.T) {
	running := func(image string) project {
		return project{Services: map[string]service{"job": {}, "web": {Containers: []container{{ImageID: image}}}}}
	}
	reader, good, bad := Kind.Traits.Images, running("good"), running("bad")
	undone, err := reader.Stored(host.Encode(bad))
	if text := fmt.Sprint(undone); err != nil || text != "map[: job: web:bad]" {
		t.Fatalf("the journal has the images %s: %v", text, err)
	}
	before, after := reader.Shown(good.shown()), reader.Shown(bad.shown())
	if !undone.ReturnIn(before, after) || undone.ReturnIn(after, after) {
		t.Errorf("only the change from %v to %v should bring back %v", before, after, undone)
	}
}

func TestAnEditOfAnUndeclaredFileNamesARelease(t *testing.T) {
	with := func(env string) *state.Record {
		return &state.Record{After: host.Encode(project{Copies: map[string]host.Node{"/srv/.env": host.FileNode([]byte(env))}})}
	}
	for next, isEdited := range map[string]bool{"A=1": false, "A=2": true} {
		name, err := Kind.Traits.Images.EditedFiles(&state.Step{Before: with("A=1"), After: with(next)})
		if err != nil || (name != "") != isEdited {
			t.Errorf("after %s, the release is %q: %v", next, name, err)
		}
	}
}
