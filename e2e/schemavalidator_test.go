package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// A Validator checks values against the JSON Schemas in docs/, by their files' names. It is
// strict: a property that no schema describes is a mistake.
type Validator struct{ schemas map[string]*jsonschema.Schema }

// NewValidator is the one validator; a schema that is none itself ends the tests.
var NewValidator = sync.OnceValue(func() *Validator {
	v, err := readSchemas("../docs")
	if err != nil {
		panic(err)
	}
	return v
})

func readSchemas(dir string) (*Validator, error) {
	const base = "docs:///"
	c := jsonschema.NewCompiler()
	files, err := filepath.Glob(filepath.Join(dir, "*.schema.json"))
	if err != nil {
		return nil, err
	}
	for _, file := range files { // all before the first is compiled: they refer to each other
		data, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		schema, err := jsonschema.UnmarshalJSON(bytes.NewReader(data))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		if err := c.AddResource(base+filepath.Base(file), strict(schema)); err != nil {
			return nil, err
		}
	}
	v := &Validator{map[string]*jsonschema.Schema{}}
	for _, file := range files {
		name := filepath.Base(file)
		if v.schemas[name], err = c.Compile(base + name); err != nil {
			return nil, err
		}
	}
	return v, nil
}

// strict closes every object that a schema describes.
func strict(schema any) any {
	switch s := schema.(type) {
	case map[string]any:
		for word := range s {
			strict(s[word])
		}
		if _, ok := s["properties"].(map[string]any); ok && s["required"] != nil {
			s["additionalProperties"] = false
		}
	case []any:
		for _, one := range s {
			strict(one)
		}
	}
	return schema
}

// Check says what is wrong with a value; "" if nothing is.
func (v *Validator) Check(file string, value any) string {
	schema := v.schemas[file]
	if schema == nil {
		return "there is no docs/" + file
	}
	if err := schema.Validate(value); err != nil {
		return err.Error()
	}
	return ""
}

// Fits checks one JSON text against a schema file and returns its value.
func (v *Validator) Fits(t *testing.T, file, text string) map[string]any {
	t.Helper()
	var value map[string]any
	if err := json.Unmarshal([]byte(text), &value); err != nil {
		t.Fatalf("%v in\n%s", err, text)
	}
	if wrong := v.Check(file, value); wrong != "" {
		t.Errorf("%s: %s", file, wrong)
	}
	return value
}

// A validator that finds nothing wrong with anything would prove nothing.
func TestTheValidatorFindsMistakes(t *testing.T) {
	good := NewStage(t)
	good.Declare(t, `file "/etc/motd" { content = "x" }`)
	text := good.Run(t, 0, "plan", "--json").Stdout
	v := NewValidator()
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
