package enginetest

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// golem 1.4.0 left each declared file out of a checkpoint, and so copied a database's journal without the database.
const releasedManifest = `{"id":"c2","scroll":"run","leaf":"a","key":"command:migrate","revision":2,"taken_at":%s,"whole":true,` +
	`"parts":[{"name":"/srv/data","path":"/srv/data","bytes":12,"except":["/srv/data/app.db","/srv/data/settings","/srv/data/cache"],` +
	`"home":"/var/checkpoints","work":"/var/checkpoints"}],"stays":["/srv/data/cache"]}`

func TestACheckpointOfRelease140RestoresAndThePlanNamesTheFilesThatItLacks(t *testing.T) {
	t.Parallel()
	h := newAppHost(t, way{file: "app.db", isThere: true}, dataDir)
	for _, version := range []string{"1", "2"} {
		database := applytest.Glyph("file", scrolls.Attrs{"path": dataDir + "/app.db", "mode": "0600"})
		h.MustApply(t, release(version, database, applytest.FileGlyph(dataDir+"/settings", version)))
	}
	var taken struct {
		At json.RawMessage `json:"taken_at"`
	}
	if err := errors.Join(json.Unmarshal([]byte(h.ReadFile(t, catalog+"/c2/checkpoint.json")), &taken), os.RemoveAll(h.RootDir+catalog+"/c2")); err != nil {
		t.Fatal(err)
	}
	for file, text := range map[string]string{
		catalog + "/c2/checkpoint.json": fmt.Sprintf(releasedManifest, taken.At), catalog + "/c2/0/rows": "old", catalog + "/c2/0/app.db-wal": "old",
		dataDir + "/rows": "new", dataDir + "/app.db": "new", dataDir + "/app.db-wal": "new", dataDir + "/cache": "new",
	} {
		h.WriteFile(t, file, text)
	}
	r := rollBackWithData(t, h)
	applytest.Says(t, strings.Join(strings.Fields(applytest.PlanText(t, r.Plan)), " "), "data stays as it is: /srv/data/cache and /srv/data/app.db the present")
	applytest.Says(t, strings.Join(r.Notes, "\n"), "may be migrated, because the checkpoint lacks it: /srv/data/app.db.")
	applytest.Says(t, r.Notes[len(r.Notes)-1], "Only a part of the data is restored, without /srv/data/app.db. To undo that")
	for file, want := range map[string]string{"rows": "old", "settings": "1", "app.db": "new", "app.db-wal": "new", "cache": "new"} {
		h.Content(t, dataDir+"/"+file, want)
	}
}

func TestACheckpointHasATrackedFileThatTheApplicationHasChanged(t *testing.T) {
	t.Parallel()
	checkout := ways[len(ways)-1]
	h, file := newAppHost(t, checkout, dataDir), dataDir+"/"+checkout.file
	h.MustApply(t, release("1", checkout.declare(dataDir)))
	h.WriteFile(t, file, "ROW=1\n")
	h.migrate = func() { h.add(t, file, "MIGRATED=1\n") }
	h.MustApply(t, release("2", checkout.declare(dataDir)))
	h.migrate = nil
	rollBackWithData(t, h)
	h.Content(t, file, "ROW=1\n")
}
