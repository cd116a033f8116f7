package laws

import (
	"context"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"golem/e2e/steady"
	"golem/reconcilers/host"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/reconcilers/testkit/fake"
	"golem/scrolls"
)

// An editorChoice is a small kind that selects the host's editor with a simulated program. Its fields plant faults.
type editorChoice struct {
	setsByQuery, undoesByQuery          bool
	refusesTree, passesRoot, undoOnHost bool
}

func (editorChoice) Name(*scrolls.Glyph) string { return "editor" }

func (editorChoice) Show(editor string) map[string]any { return map[string]any{"editor": editor} }

func (e editorChoice) Preload(_ context.Context, w *port.World, glyphs []*scrolls.Glyph, _ []string) ([]port.Mistake, error) {
	if e.refusesTree && !w.Host.Booted {
		return []port.Mistake{{Glyph: glyphs[0]}}, nil
	}
	return nil, nil
}

func (editorChoice) Look(ctx context.Context, w *port.World, _ string) (string, error) {
	out, err := w.Host.Query(ctx, w.Timeout, "choose")
	return string(out.Stdout), err
}

func (editorChoice) Want(context.Context, *port.World, single.View[string]) (single.Target[string], error) {
	return single.Target[string]{To: "vim"}, nil
}

func (editorChoice) Undeclare(_ context.Context, _ *port.World, v single.View[string]) (single.Target[string], error) {
	return single.Target[string]{To: v.Found}, nil
}

func (e editorChoice) Enact(ctx context.Context, w *port.World, _ port.Store, c single.Change[string]) error {
	run, argv := w.Host.Change, []string{"choose", c.To}
	if e.setsByQuery || (e.undoesByQuery && c.Undo) {
		run = w.Host.Query
	}
	if forgetsRoot := e.undoOnHost && c.Undo; e.passesRoot && !forgetsRoot {
		argv = append(argv, "--root="+w.Host.Root)
	}
	_, err := run(ctx, w.Timeout, argv...)
	return err
}

var editorKind = &port.Kind{Sort: "editor", Kind: scrolls.Kind{
	Name: "editor", Version: 1, Identity: func(scrolls.Attrs) []string { return []string{"editor"} },
}}

func (e editorChoice) subject() Subject {
	return Subject{
		Type:    single.New[string](editorKind, e).Type(),
		Samples: map[string]func(*rapid.T) scrolls.Attrs{"editor": func(*rapid.T) scrolls.Attrs { return scrolls.Attrs{} }},
		Host: func(b *Bench) func() string {
			editor := rapid.SampledFrom([]string{"nano", "ed"}).Draw(b.T, "editor")
			Programs(b.World.Host, func(c host.Command) (fake.Answer, bool, error) {
				if len(c.Argv) > 1 {
					editor = c.Argv[1]
				}
				return fake.Answer{Out: editor}, true, nil
			})
			return func() string { return editor }
		},
		Drift: func(b *Bench) string {
			b.RunByHand("choose", "emacs")
			return ""
		},
	}
}

func TestTheSuiteDetectsCommandsThatHideChangesOrIgnoreTheRootDirectory(t *testing.T) {
	t.Cleanup(steady.Cases(2, 2))
	const unmarked, escapes = "ran as a query", "changes the machine itself"
	for name, c := range map[string]struct {
		kind editorChoice
		law  func(*Bench) error
		want string
	}{
		"a change runs as a query":      {editorChoice{setsByQuery: true}, checkChangesAreMarked, unmarked},
		"only an undo runs as a query":  {editorChoice{undoesByQuery: true}, checkChangesAreMarked, unmarked},
		"Booted is forgotten":           {editorChoice{}, checkRootSparesTheMachine, escapes},
		"a query changes the machine":   {editorChoice{setsByQuery: true}, checkRootSparesTheMachine, escapes},
		"only an undo forgets the root": {editorChoice{passesRoot: true, undoOnHost: true}, checkRootSparesTheMachine, escapes},
	} {
		t.Run(name, rapid.MakeCheck(func(t *rapid.T) {
			b := New(t, c.kind.subject(), editorKind)
			defer b.Close()
			if err := c.law(b); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Fatalf("the law returns %v, want %q", err, c.want)
			}
		}))
	}
}

func TestTheSuiteAcceptsAKindThatRequiresARunningHost(t *testing.T) {
	Run(t, editorChoice{refusesTree: true}.subject())
}

func TestTheSuiteAcceptsAKindThatPassesTheRootDirectoryToItsCommands(t *testing.T) {
	Run(t, editorChoice{passesRoot: true}.subject())
}

func TestATestHostRunsNoRealProgram(t *testing.T) {
	t.Cleanup(steady.Cases(2, 2))
	s := editorChoice{}.subject()
	s.Host = Files
	rapid.Check(t, func(t *rapid.T) {
		b := New(t, s, editorKind)
		defer b.Close()
		if _, err := b.World.Host.Query(t.Context(), time.Minute, "true"); err == nil || !strings.Contains(err.Error(), "laws.Programs") {
			t.Fatalf("got %v, want a refusal", err)
		}
	})
}

func (editorChoice) Hooks() single.Hooks[string] { return single.Hooks[string]{} }
