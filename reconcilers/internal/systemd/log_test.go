package systemd

import (
	"strings"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

func TestALogThatCannotBeMaskedIsWithheldAlsoInAnUndo(t *testing.T) {
	for name, g := range map[string]*scrolls.Glyph{
		"in the command": {Secret: []string{"command"}, SecretParts: []string{"Zq81xw0Pl4nT"}},
		"short":          {Secret: []string{"env"}, SecretParts: []string{"Zq81"}},
		"a document":     {Secret: []string{"env"}, SecretParts: []string{`{"db":"Zq81xw0Pl4nT"}`}},
		"several lines":  {Secret: []string{"env"}, SecretParts: []string{"Zq81xw0Pl4nT"}, Attrs: scrolls.Attrs{"env": map[string]any{"A": "a: 1\nb: 2"}}},
		"unknown":        {Secret: []string{"env"}},
	} {
		w := &port.World{
			InForce: func(scrolls.Key) *scrolls.Glyph { return nil },
			Records: map[string]*state.Record{host.RecordKey("process", "app"): {Layers: []state.Layer{{Glyph: g}}}},
		}
		if got := System.lastLog(t.Context(), w, "start", "app.service"); len(got) != 1 || !strings.Contains(got[0], "journalctl -e -u app.service") {
			t.Errorf("%s: %q", name, got)
		}
	}
}
