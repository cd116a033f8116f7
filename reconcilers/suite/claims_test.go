package suite

import (
	"context"
	"os"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"golem/e2e/steady"
	"golem/reconcilers/internal/claims"
	"golem/reconcilers/port"
	"golem/reconcilers/single"
	"golem/scrolls"
)

const editorFile = "/editor"

// An editorWriter is an editorChoice that also writes a file.
type editorWriter struct{ editorChoice }

func (e editorWriter) Enact(ctx context.Context, w *port.World, store port.Store, c single.Change[string]) error {
	if err := os.WriteFile(w.Host.Root+editorFile, []byte(c.To), 0o644); err != nil {
		return err
	}
	return e.editorChoice.Enact(ctx, w, store, c)
}

func TestAKindThatWritesFilesMustStateItsClaims(t *testing.T) {
	t.Cleanup(steady.Cases(2, 2))
	writes := func(*scrolls.Glyph) []string { return []string{editorFile} }
	claims.Register("partial", claims.Rule{Writes: func(*scrolls.Glyph) []string { return nil }})
	claims.Register("stated", claims.Rule{Writes: writes})
	for name, want := range map[string]string{"silent": "states no claims", "partial": "does not claim its content", "stated": ""} {
		kind := *editorKind
		kind.Name, kind.Writes = name, writes
		s := editorChoice{}.subject()
		s.Reconciler, s.Samples[name] = single.New[string](&kind, editorWriter{}), s.Samples["editor"]
		t.Run(name, rapid.MakeCheck(func(t *rapid.T) {
			b := New(t, s, &kind)
			defer b.Close()
			if err := checkClaims(b); (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
				t.Fatalf("the law returns %v, want %q", err, want)
			}
		}))
	}
}
