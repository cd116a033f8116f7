package laws

import (
	"context"
	"os"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"golem/e2e/steady"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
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

func declareWriter(name string, claims port.Claims) *port.Kind {
	kind := *editorKind
	kind.Name, kind.Sort, kind.Writes, kind.Traits.Claims = name, name, writesEditorFile, claims
	return &kind
}

// writers maps each kind to the law's error.
var writers = map[*port.Kind]string{
	declareWriter("unclaiming", port.Claims{None: "a wrong reason"}):                            "does not claim its content",
	declareWriter("partial", port.Claims{Writes: func(*scrolls.Glyph) []string { return nil }}): "does not claim its content",
	declareWriter("stated", port.Claims{Writes: writesEditorFile}):                              "",
}

func TestAKindMustClaimTheFilesThatItWritesWhole(t *testing.T) {
	t.Cleanup(steady.Cases(2, 2))
	for kind, want := range writers {
		name := kind.Name
		s := editorChoice{}.subject()
		s.Type, s.Samples[name] = single.New[string](kind, editorWriter{}).Type(), s.Samples["editor"]
		t.Run(name, rapid.MakeCheck(func(t *rapid.T) {
			b := New(t, s, kind)
			defer b.Close()
			if err := checkClaims(b); (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
				t.Fatalf("the law returns %v, want %q", err, want)
			}
		}))
	}
}

// A fileKeeper has editorFile as its resource. It gives that file a content, or removes it if the content is "".
type fileKeeper struct {
	editorChoice
	content string
}

func (fileKeeper) Name(*scrolls.Glyph) string { return editorFile }

func (fileKeeper) Look(_ context.Context, w *port.World, file string) (string, error) {
	return port.ReadOrEmpty(w.Host, file), nil
}

func (k fileKeeper) Want(context.Context, *port.World, single.View[string]) (single.Target[string], error) {
	return single.Target[string]{To: k.content}, nil
}

func (fileKeeper) Enact(_ context.Context, w *port.World, _ port.Store, c single.Change[string]) error {
	if c.To == "" {
		return os.Remove(w.Host.Root + c.Resource)
	}
	return os.WriteFile(w.Host.Root+c.Resource, []byte(c.To), 0o644)
}

func declareKeeper(name string, claim port.Claim) *port.Kind {
	kind := *editorKind
	kind.Name, kind.Sort, kind.Traits.Claims.Resource = name, name, func(*scrolls.Glyph) port.Claim { return claim }
	return &kind
}

// keepers has the file's content before and after the step of each kind, and the law's error.
var keepers = map[*port.Kind]struct{ found, content, want string }{
	declareKeeper("changer", port.Claim{Exists: true}):              {"nano", "vim", "its content or its lines"},
	declareKeeper("rewriter", port.Claim{Lines: true}):              {"nano", "vim", "keeps other lines out"},
	declareKeeper("creator", port.Claim{Content: true}):             {"", "vim", "that it exists"},
	declareKeeper("remover", port.Claim{}):                          {"nano", "", "that it is absent"},
	declareKeeper("owner", port.Claim{Exists: true, Content: true}): {"", "vim", ""},
}

func TestAKindMustClaimEachChangeOfItsOwnPath(t *testing.T) {
	t.Cleanup(steady.Cases(1, 1))
	for kind, c := range keepers {
		s := editorChoice{}.subject()
		s.Type, s.Samples[kind.Name] = single.New[string](kind, fileKeeper{content: c.content}).Type(), s.Samples["editor"]
		t.Run(kind.Name, rapid.MakeCheck(func(t *rapid.T) {
			b := New(t, s, kind)
			defer b.Close()
			if c.found != "" {
				b.Must(os.WriteFile(b.Root+editorFile, []byte(c.found), 0o644))
			}
			if err := checkClaims(b); (err == nil) != (c.want == "") || (err != nil && !strings.Contains(err.Error(), c.want)) {
				t.Fatalf("the law returns %v, want %q", err, c.want)
			}
		}))
	}
}
