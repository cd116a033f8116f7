package harness

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
	"github.com/santhosh-tekuri/jsonschema/v6"
)

// ReportOf checks every line of an apply, and returns the last.
func ReportOf(t *testing.T, v *Validator, stdout string) map[string]any {
	t.Helper()
	lines := strings.Split(strings.TrimSuffix(stdout, "\n"), "\n")
	var last map[string]any
	for i, line := range lines {
		last = v.Fits(t, "report.schema.json", line)
		if seq := last["seq"]; seq != float64(i+1) {
			t.Errorf("line %d has seq %v", i+1, seq)
		}
		if (last["type"] == "report") != (i == len(lines)-1) {
			t.Errorf("line %d of %d is a %v", i+1, len(lines), last["type"])
		}
	}
	return last
}

// fits SCHEMA checks every line of the last command's output against a schema.
func fitsSchema(ts *testscript.TestScript, neg bool, args []string) {
	need(ts, neg, args, 1, 1, "fits SCHEMA")
	v := NewValidator()
	all := json.NewDecoder(strings.NewReader(ts.ReadFile("stdout")))
	for {
		var value any
		err := all.Decode(&value)
		if errors.Is(err, io.EOF) {
			return
		}
		ts.Check(err)
		if wrong := v.Check(args[0], value); wrong != "" {
			ts.Fatalf("%s: %s in %v", args[0], wrong, value)
		}
	}
}

// A Validator checks values against the JSON Schemas in docs/, by their files' names. It is
// strict: a property that no schema describes is a mistake.
type Validator struct{ schemas map[string]*jsonschema.Schema }

// NewValidator is the one validator; a schema that is none itself ends the tests.
var NewValidator = sync.OnceValue(func() *Validator {
	v, err := readSchemas("../../docs")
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
