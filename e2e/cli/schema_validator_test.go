package cli

import (
	"encoding/json"
	"testing"

	"golem/e2e/internal/harness"
)

// A validator that finds nothing wrong with anything would prove nothing.
func TestTheValidatorFindsMistakes(t *testing.T) {
	good := harness.NewStage(t)
	good.Declare(t, `file "/etc/motd" { content = "x" }`)
	text := good.Run(t, 0, "plan", "--json").Stdout
	v := harness.NewValidator()
	for name, spoil := range map[string]func(doc map[string]any){
		"a field too many":   func(doc map[string]any) { doc["more"] = 1.0 },
		"a field too few":    func(doc map[string]any) { delete(doc, "summary") },
		"a wrong type":       func(doc map[string]any) { doc["name"] = 3.0 },
		"a wrong word":       func(doc map[string]any) { doc["changes"].([]any)[0].(map[string]any)["op"] = "invent" },
		"null for a list":    func(doc map[string]any) { doc["changes"] = nil },
		"a negative number":  func(doc map[string]any) { doc["revision"] = -1.0 },
		"a number not whole": func(doc map[string]any) { doc["revision"] = 0.5 },
		"a mode not octal": func(doc map[string]any) {
			doc["changes"].([]any)[0].(map[string]any)["after"].(map[string]any)["mode"] = "rw"
		},
	} {
		var doc map[string]any
		if err := json.Unmarshal([]byte(text), &doc); err != nil {
			t.Fatal(err)
		}
		if wrong := v.Check("plan.schema.json", doc); wrong != "" {
			t.Fatal(wrong)
		}
		spoil(doc)
		if wrong := v.Check("plan.schema.json", doc); wrong == "" {
			t.Errorf("%s: not found", name)
		}
	}
}
