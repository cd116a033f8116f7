package enginetest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golem/apply" //nolint:depguard // the tests need a journal with a past, and only a run writes one
	"golem/internal/phrases"
	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/facts"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/reconcilers/verify/checks"
	"golem/scrolls"
	"golem/state"
)

// A tree is a file tree with a journal, to plan for.
type tree struct {
	*testing.T
	root, journal string
	systemd       *fake.Systemd // nil unless the tree is booted
}

func newTree(t *testing.T) tree {
	dir := applytest.HostWith(t, nil) // in memory, so that a run's syncs cost nothing
	return tree{T: t, root: dir.RootDir, journal: filepath.Join(dir.Dir, "planroom.db")}
}

// newBootedTree is a tree with fake.Programs, and a fake systemd that runs web.service.
func newBootedTree(t *testing.T) tree {
	h := newTree(t)
	h.systemd = &fake.Systemd{Root: h.root}
	h.must(errors.Join(h.systemd.Boot(), h.systemd.Write(applytest.LibUnits+"web.service", applytest.UnitFiles["web.service"])))
	h.systemd.Run("systemctl", "start", "web.service")
	return h
}

func (h tree) must(err error) {
	h.Helper()
	if err != nil {
		h.Fatal(err)
	}
}

func (h tree) write(name, text string) {
	h.Helper()
	h.must(os.WriteFile(h.root+name, []byte(text), 0o644))
}

func (h tree) load(text string) *scrolls.Scroll {
	h.Helper()
	scroll, err := scrolls.LoadText("name = \"web\"\n"+text+"\n", scrolls.Options{
		Kinds: reconcilers.Kinds(), Checks: checks.Kinds, Data: facts.DataKinds,
		Read: func(g *scrolls.Glyph) (map[string]string, error) {
			content, err := os.ReadFile(h.root + port.Str(g.Attrs, "path"))
			if err != nil {
				return nil, errors.New("it is missing")
			}
			return map[string]string{"content": string(content)}, nil
		},
	})
	h.must(err)
	return scroll
}

func (h tree) open() *host.Host {
	h.Helper()
	machine, err := host.OpenHost(h.root)
	h.must(err)
	h.Cleanup(func() { machine.Close() })
	if h.systemd != nil {
		applytest.RunBySystemd(machine, h.systemd)
		bySystemd := machine.Exec
		machine.Exec = func(ctx context.Context, c host.Command) (host.Output, error) {
			answer, known := fake.Programs{Root: h.root}.Run(c.Argv...)
			if !known {
				return bySystemd(ctx, c)
			}
			if answer.Code != 0 {
				return host.Output{}, &host.CommandError{Argv: c.Argv, Code: answer.Code, Err: errors.New("it failed")}
			}
			return host.Output{Stdout: []byte(answer.Out)}, nil
		}
	}
	return machine
}

// read opens the journal until the test ends.
func (h tree) read() *state.Reader {
	h.Helper()
	journal, err := state.Read(h.journal, state.Options{Root: h.root})
	h.must(err)
	h.Cleanup(func() { journal.Close() })
	return journal
}

func (h tree) snapshot() *state.Snapshot {
	h.Helper()
	snap, err := h.read().Snapshot()
	h.must(err)
	return snap
}

func (h tree) apply(text string) {
	h.Helper()
	journal, err := state.Open(h.journal, state.Options{Root: h.root})
	h.must(err)
	defer journal.Close()
	report, err := apply.Run(h.Context(), apply.Options{
		Journal: journal, Host: h.open(), Scroll: h.load(text), Lineage: "web", Run: state.Run{Command: "apply"},
		Approve: func(*plan.Plan) (bool, error) { return true, nil },
	})
	if h.must(err); report.Partial() {
		h.Fatalf("the apply is partial: %+v", report)
	}
}

// make calls plan.Make. Each of with may change the input first.
func (h tree) make(text string, with ...func(*plan.Input)) (*plan.Plan, error) {
	h.Helper()
	journal, err := state.Read(h.journal, state.Options{Root: h.root})
	h.must(err)
	defer journal.Close()
	snap, err := journal.Snapshot()
	h.must(err)
	in := plan.Input{Scroll: h.load(text), Lineage: "web", Snapshot: snap, World: port.NewWorld(h.open(), journal)}
	defer in.World.Close()
	for _, change := range with {
		change(&in)
	}
	return plan.Make(in)
}

func (h tree) plan(text string, with ...func(*plan.Input)) *plan.Plan {
	h.Helper()
	p, err := h.make(text, with...)
	h.must(err)
	return p
}

// steps lists a plan's changes in the order of the run, like "a +/x", and then the turns of its last wave.
// "a undo c" is the undo of a command's old version.
func steps(p *plan.Plan) string {
	var all []string
	for _, leaf := range p.Leaves {
		for _, t := range leaf.Turns {
			if t.Retires {
				all = append(all, leaf.Path+" undo "+t.Resource)
			}
			for _, c := range t.Changes {
				all = append(all, leaf.Path+" "+plan.Mark(c.Op)+strings.TrimPrefix(string(c.Key), "file:"))
			}
		}
	}
	for _, t := range p.Wave {
		all = append(all, "wave "+t.Resource)
	}
	return strings.Join(all, ", ")
}

// leaf is a leaf of files. "/x=2" has the content 2, and "/x" the content 1.
func leaf(name string, files ...string) string {
	text := fmt.Sprintf("scroll %q {\n", name)
	for _, file := range files {
		path, content, _ := strings.Cut(file+"=1", "=")
		text += fmt.Sprintf("file %q { content = %q }\n", path, content[:1])
	}
	return text + "}\n"
}

// in is a leaf of any blocks.
func in(name string, blocks ...string) string {
	return fmt.Sprintf("scroll %q {\n%s}\n", name, strings.Join(blocks, ""))
}

// block is a block with its arguments.
func block(kind, label string, arguments ...string) string {
	return fmt.Sprintf("%s %q {\n%s\n}\n", kind, label, strings.Join(arguments, "\n"))
}

// file is a file with a content, and more arguments.
func file(path, content string, more ...string) string {
	return block("file", path, append(more, fmt.Sprintf("content = %q", content))...)
}

// command puts a version into the file /NAME, and its undo takes the file away.
func command(name, version string, more ...string) string {
	run, undo := fmt.Sprintf(`run = ["put", "/%s", %q]`, name, version), fmt.Sprintf(`undo = ["take", "/%s"]`, name)
	if !strings.Contains(strings.Join(more, " "), "on_change") {
		more = append(more, `on_change = "replace"`)
	}
	return block("command", name, append(more, run, undo)...)
}

// choose is an argument of make, with the values of --target and --exclude.
func choose(targets, excludes string) func(*plan.Input) {
	return func(in *plan.Input) { in.Choice = plan.MakeChoice(strings.Fields(targets), strings.Fields(excludes)) }
}

// printed returns what write prints without colours.
func printed(t *testing.T, style plan.Style, write func(*plan.Printer) error) string {
	t.Helper()
	var b strings.Builder
	if err := write(plan.NewPrinter(&b, style)); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// oneLine joins the words of a text with single blanks.
func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

// says fails unless a text holds others, however its lines and columns are laid out.
func says(t *testing.T, text string, wants ...string) {
	t.Helper()
	for _, want := range wants {
		if !strings.Contains(oneLine(text), want) {
			t.Errorf("it does not say %q:\n%s", want, text)
		}
	}
}

// refuses fails unless an error or its hint holds a text. If the text is empty, it fails for any error.
func refuses(t *testing.T, err error, want string) {
	t.Helper()
	switch {
	case err == nil && want != "":
		t.Errorf("there is no error, want %q", want)
	case err != nil && want == "":
		t.Errorf("it fails: %v", err)
	case err != nil:
		says(t, err.Error()+"; "+phrases.HintOf(err), want)
	}
}

// equal fails unless a value prints as a text.
func equal(t *testing.T, what string, got any, want string) {
	t.Helper()
	if text := fmt.Sprint(got); text != want {
		t.Errorf("%s: got %q, want %q", what, text, want)
	}
}
