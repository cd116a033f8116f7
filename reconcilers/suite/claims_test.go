package suite

import (
	"context"
	"os"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"golem/e2e/steady"
	"golem/internal/traits"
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

func writesEditorFile(*scrolls.Glyph) []string { return []string{editorFile} }

func declareWriter(name string, claims traits.Claims) *port.Kind {
	kind := *editorKind
	kind.Name, kind.Writes = name, writesEditorFile
	return traits.Declare(traits.Traits{Kind: &kind, Claims: claims}).Kind
}

// writers maps each kind to the law's error.
var writers = map[*port.Kind]string{
	declareWriter("unclaiming", traits.Claims{None: "a wrong reason"}):                            "does not claim its content",
	declareWriter("partial", traits.Claims{Writes: func(*scrolls.Glyph) []string { return nil }}): "does not claim its content",
	declareWriter("stated", traits.Claims{Writes: writesEditorFile}):                              "",
}

func TestAKindMustClaimTheFilesThatItWritesWhole(t *testing.T) {
	t.Cleanup(steady.Cases(2, 2))
	for kind, want := range writers {
		name := kind.Name
		s := editorChoice{}.subject()
		s.Reconciler, s.Samples[name] = single.New[string](kind, editorWriter{}), s.Samples["editor"]
		t.Run(name, rapid.MakeCheck(func(t *rapid.T) {
			b := New(t, s, kind)
			defer b.Close()
			if err := checkClaims(b); (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
				t.Fatalf("the law returns %v, want %q", err, want)
			}
		}))
	}
}
