package command

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/shell"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// This file implements the argument `found`: a program that prints the value which a command is about to change, like the
// current hostname. golem saves the output before the command first runs, and substitutes it for "%s" in `undo`.

// unknownOriginal explains why a command cannot be undone if `found` was added after its first run.
const unknownOriginal = "the original is not known, since the command ran before it had a `found`"

const originalPlaceholder = "%s"

// maxOriginal limits the output of `found`, which must fit into one command-line argument.
const maxOriginal = 64 << 10

// Capture saves the information that an undo will need, before the host changes. It runs a glyph's `found` program, which
// prints the value to restore. It also runs commands with `capture` in their sandbox, to learn which files they change.
func (r reconciler) Capture(ctx context.Context, w *port.World, store port.Store, turns []*port.Turn) error {
	for _, t := range turns {
		if err := recordOriginal(ctx, w, t); err != nil {
			return err
		}
		if err := captureFiles(ctx, w, store, t); err != nil {
			return err
		}
	}
	return r.Reconciler.Capture(ctx, w, store, turns)
}

// recordOriginal runs `found` and stores its output in the step, if the command may be about to run for the first time.
func recordOriginal(ctx context.Context, w *port.World, t *port.Turn) error {
	if len(t.Set) == 0 {
		return nil
	}
	g := t.Set[0]
	args := argumentsOf(g.Attrs)
	if len(args.found) == 0 {
		return nil
	}
	before := recall(t.Step.Before)
	mayRunNow := t.Acts || len(args.triggeredBy) > 0
	if before.original != nil || before.mayHaveRun || !mayRunNow {
		return nil
	}
	said, err := runFound(ctx, w, g)
	if err != nil {
		return err
	}
	t.Step.After.Found = host.Encode(State{Original: &said, Done: before.done})
	return nil
}

// runFound runs a glyph's `found` and returns its output, without trailing newlines.
func runFound(ctx context.Context, w *port.World, g *scrolls.Glyph) (host.Bytes, error) {
	c, err := commandOf(ctx, w, g, "found")
	var out host.Output
	if err == nil {
		c.ClipOutput = false
		out, err = w.Host.Do(ctx, c)
	}
	said := bytes.TrimRight(out.Stdout, "\n")
	size := len(said)
	if argumentsOf(g.Attrs).undoLine != "" { // a quote takes more room in a shell line
		size = len(shell.Quote(string(said))) - len(shell.Quote(""))
	}
	switch {
	case err != nil:
		err = redacted(g, err)
	case size > maxOriginal:
		err = fmt.Errorf("it says more than %d KiB", maxOriginal>>10)
	case bytes.IndexByte(said, 0) >= 0:
		err = errors.New("it says a NUL byte, which no argument can hold")
	}
	if err != nil {
		return "", fmt.Errorf("ask `found`: %w", err)
	}
	return host.Bytes(said), nil
}

// A past holds the journal's knowledge of a command's earlier runs.
type past struct {
	original   *host.Bytes // the output of `found`; nil if it did not run
	done       string      // see State.Done
	mayHaveRun bool
}

func recall(rec *state.Record) past {
	if rec == nil {
		return past{}
	}
	var found, left State
	// Ignore decoding errors. Releases without the `found` argument may have stored another format, and planning reports any
	// other damage.
	_ = json.Unmarshal(rec.Found, &found)
	_ = json.Unmarshal(rec.After, &left)
	var g *scrolls.Glyph
	if len(rec.Layers) > 0 {
		g = rec.Layers[0].Glyph
	}
	return past{found.Original, found.Done, left.Undone || mayHaveRun(left, g)}
}

// parts returns a change's old and new glyph, each with the output of `found` substituted into its `undo`.
func parts(m change) (old, next *scrolls.Glyph) {
	old, next = m.Parts()
	return withOriginal(old, recall(m.Step.Before).original), withOriginal(next, recall(m.Step.After).original)
}

// withOriginal returns g with "%s" in its `undo` replaced by the given value, which the `found` program printed before the
// first run. If that value is needed but nil, the returned glyph has no `undo`.
func withOriginal(g *scrolls.Glyph, original *host.Bytes) *scrolls.Glyph {
	if g == nil || !usesOriginal(g) {
		return g
	}
	own := *g
	own.Attrs = port.Without(g.Attrs, "undo")
	if original == nil {
		return &own
	}
	words, err := argumentsOf(g.Attrs).undoFor(string(*original))
	if err != nil { // check has refused such a line; without an `undo`, the plan says that the command cannot be undone
		return &own
	}
	own.Attrs["undo"] = port.AnyList(words)
	if port.Secret(g) {
		own.Secret = append(slices.Clip(g.Secret), "undo")
	}
	return &own
}

// undoFor returns the words of `undo`, with the output of `found` in place of "%s".
func (args arguments) undoFor(original string) (words []string, err error) {
	if args.undoLine != "" {
		return shell.Fill(args.undoLine, original)
	}
	for _, word := range args.undo {
		words = append(words, strings.ReplaceAll(word, originalPlaceholder, original))
	}
	return words, nil
}

// checkUseOfFound validates that `undo` has a place for the output of `found`.
func checkUseOfFound(args arguments) []scrolls.Problem {
	isUsed, problems := slices.ContainsFunc(args.undo, hasPlaceholder), []scrolls.Problem(nil)
	if args.undoLine != "" {
		isUsed, problems = shell.CheckPlaceholders("undo", args.undoLine)
	}
	if isUsed {
		return problems
	}
	return []scrolls.Problem{{
		Attr: "found", Summary: "Output of found is not used",
		Detail: "Write %s in `undo` where what `found` prints is to stand, as in undo = \"sysctl vm.swappiness=%s\".",
	}}
}

func hasPlaceholder(text string) bool { return strings.Contains(text, originalPlaceholder) }

// usesOriginal reports whether `undo` needs the output of `found`. Without `found`, "%s" is literal text.
func usesOriginal(g *scrolls.Glyph) bool {
	args := argumentsOf(g.Attrs)
	return len(args.found) > 0 && slices.ContainsFunc(args.undo, hasPlaceholder)
}

// ShowFound is a part of the port.ResourceType. It returns the stored output of `found`, or "secret" if the command has a secret.
func (r reconciler) ShowFound(rec *state.Record) json.RawMessage {
	original := recall(rec).original
	switch {
	case original == nil:
		return r.Reconciler.ShowFound(rec)
	case slices.ContainsFunc(rec.Layers, func(l state.Layer) bool { return port.Secret(l.Glyph) }):
		return host.Encode("secret")
	}
	return host.Encode(original)
}

// TellFound is a part of the port.ResourceType. It formats the stored output of `found` for display.
func (reconciler) TellFound(found json.RawMessage) string {
	var said host.Bytes
	if string(found) == "null" || json.Unmarshal(found, &said) != nil {
		return "nothing"
	}
	return string(said)
}
