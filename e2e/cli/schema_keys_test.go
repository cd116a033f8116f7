package cli

import (
	"encoding/json/jsontext"
	"path/filepath"
	"testing"

	"golem/e2e/internal/harness"
)

// A parser keeps only the last of two equal keys, so a validator cannot notice the first.
func TestNoSchemaRepeatsAKey(t *testing.T) {
	files, err := filepath.Glob("../../docs/*.schema.json")
	if err != nil || len(files) < 7 {
		t.Fatal(files, err)
	}
	for _, file := range files {
		text := jsontext.Value(harness.ReadPage(t, file))
		if err := text.Compact(jsontext.AllowDuplicateNames(false)); err != nil {
			t.Errorf("%s: %v", file, err)
		}
	}
}

func TestThePlansOfARecursiveDirectoryFitTheSchema(t *testing.T) {
	t.Parallel()
	b := harness.NewBox(t)
	b.Write("tree/srv/rd/sub/one", "")
	b.Declare("directory \"/srv/rd\" {\n  mode = \"0700\"\n  recursive = true\n}\n")
	plan := b.Want(0, "plan", "--json", b.Scroll).Stdout
	harness.Says(t, plan, `"paths_changed": 1`)
	harness.NewValidator().Fits(t, "plan.schema.json", plan)
	b.Apply()
	harness.NewValidator().Fits(t, "plan.schema.json", b.Want(0, "plan", "--destroy", "--json", b.Scroll).Stdout)
}
