package help

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// TestTheSchemaAcceptsValidScrollsAndRejectsInvalidOnes: the schema of a scroll is one, and knows every kind's arguments.
func TestTheSchemaAcceptsValidScrollsAndRejectsInvalidOnes(t *testing.T) {
	text, err := json.Marshal(Schema())
	if err != nil {
		t.Fatal(err)
	}
	doc, err := jsonschema.UnmarshalJSON(strings.NewReader(string(text)))
	if err != nil {
		t.Fatal(err)
	}
	c := jsonschema.NewCompiler()
	if err := c.AddResource("scroll.json", doc); err != nil {
		t.Fatal(err)
	}
	compiled, err := c.Compile("scroll.json")
	if err != nil {
		t.Fatal(err)
	}
	for scroll, right := range map[string]bool{
		`{"name": "web", "file": {"/etc/motd": {"content": "x", "mode": "0644"}}}`:                 true,
		`{"scroll": {"a": {"service": {"nginx.service": {"enabled": true, "state": "running"}}}}}`: true,
		`{"file": {"/etc/motd": {"content": ["x"]}}}`:                                              false,
		`{"scroll": {"a": {"process": {"web": {}}}}}`:                                              false,
	} {
		v, err := jsonschema.UnmarshalJSON(strings.NewReader(scroll))
		if err != nil {
			t.Fatal(err)
		}
		if err := compiled.Validate(v); (err == nil) != right {
			t.Errorf("%s: %v, want right: %v", scroll, err, right)
		}
	}
}
