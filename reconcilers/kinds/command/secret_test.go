package command

import (
	"context"
	"strings"
	"testing"

	"golem/reconcilers/host"
	"golem/scrolls"
	"golem/state"
)

// Neither what a sensitive command prints is told, nor a secret word of one.
func TestAFailedCommandWithASecretShowsNoDiagnostics(t *testing.T) {
	w, _ := realCommand(t)
	for name, change := range map[string]func(*scrolls.Glyph){
		"sensitive":     func(g *scrolls.Glyph) { g.Attrs["sensitive"] = true },
		"a secret word": func(g *scrolls.Glyph) { g.Secret = []string{"run"} },
	} {
		g := &scrolls.Glyph{Kind: "command", Version: 1, Attrs: scrolls.Attrs{"name": "it", "run": []any{"sh", "-c", "echo the last word; echo more; exit 7"}}}
		g.Key = Kind.KeyOf(g.Attrs)
		w.Records = map[string]*state.Record{host.RecordKey(Sort, "it"): {Layers: []state.Layer{{Key: g.Key, Glyph: g}}}}
		fire := func() (cause string, found []host.Diagnostic) {
			_, err := Reconciler.Fire(context.Background(), w, g, "it", "run")
			if err == nil {
				t.Fatal("it did not fail")
			}
			return host.Diagnose(err)
		}
		if cause, found := fire(); len(found) != 1 || !strings.Contains(strings.Join(found[0].Lines, " "), "word") {
			t.Errorf("one that is not secret: %s %v", cause, found)
		}
		change(g)
		if cause, found := fire(); len(found) != 0 || strings.Contains(cause, "word") {
			t.Errorf("%s: %s %v", name, cause, found)
		}
	}
}
