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
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// This file is about `found`: a command that tells what was there before another first ran. Its output is
// the Original of the record's found state, and stands in the place of originalWord in `undo`.

// unknownOriginal is why such a command cannot be undone that ran before it had a `found`.
const unknownOriginal = "the original is not known, since the command ran before it had a `found`"

const originalWord = "%s"

// maxOriginal is how much `found` may print: one argument of a command has room for not much more.
const maxOriginal = 64 << 10

// Capture implements port.Reconciler. It asks `found` before the command first runs, in its turn or by a
// trigger. What `found` says is on disk before that. A command with `capture` runs here, too.
func (r reconciler) Capture(ctx context.Context, w *port.World, store port.Store, turns []*port.Turn) error {
	for _, t := range turns {
		if err := askOriginal(ctx, w, t); err != nil {
			return err
		}
		if err := captureFiles(ctx, w, store, t); err != nil {
			return err
		}
	}
	return r.Reconciler.Capture(ctx, w, store, turns)
}

// askOriginal asks the `found` of a turn's command, if it has one and it is time.
func askOriginal(ctx context.Context, w *port.World, t *port.Turn) error {
	if len(t.Set) == 0 || len(port.Strings(t.Set[0].Attrs, "found")) == 0 {
		return nil
	}
	g, before := t.Set[0], recall(t.Step.Before)
	byTrigger := len(port.Strings(g.Attrs, "triggered_by")) > 0
	if before.original != nil || before.mayHaveRun || !t.Acts && !byTrigger {
		return nil
	}
	said, err := askFound(ctx, w, g)
	if err != nil {
		return err
	}
	t.Step.After.Found = host.Encode(State{Original: &said})
	return nil
}

// askFound asks what is there now.
func askFound(ctx context.Context, w *port.World, g *scrolls.Glyph) (host.Bytes, error) {
	c, err := commandOf(ctx, w, g, "found")
	var out host.Output
	if err == nil {
		c.ClipOutput = false
		out, err = w.Host.Do(ctx, c)
	}
	said := bytes.TrimRight(out.Stdout, "\n")
	switch {
	case err != nil:
		err = redacted(g, err)
	case len(said) > maxOriginal:
		err = fmt.Errorf("it says more than %d KiB", maxOriginal>>10)
	case bytes.IndexByte(said, 0) >= 0:
		err = errors.New("it says a NUL byte, which no argument can hold")
	}
	if err != nil {
		return "", fmt.Errorf("ask `found`: %w", err)
	}
	return host.Bytes(said), nil
}

// A past is what a record says of a command.
type past struct {
	original   *host.Bytes // what `found` said; nil if it was not asked
	mayHaveRun bool
}

func recall(rec *state.Record) past {
	if rec == nil {
		return past{}
	}
	var found, left State
	// What cannot be read was written by no golem that knew `found`, or is told by Turn.
	_ = json.Unmarshal(rec.Found, &found)
	_ = json.Unmarshal(rec.After, &left)
	var g *scrolls.Glyph
	if len(rec.Layers) > 0 {
		g = rec.Layers[0].Glyph
	}
	return past{found.Original, left.Undone || mayHaveRun(left, g)}
}

// parts returns the glyphs of a change's step, each ready to be undone.
func parts(m change) (old, next *scrolls.Glyph) {
	old, next = m.Parts()
	return withOriginal(old, recall(m.Step.Before).original), withOriginal(next, recall(m.Step.After).original)
}

// withOriginal returns a glyph whose `undo` has what `found` said. If that is needed and not known, the
// glyph has no `undo`.
func withOriginal(g *scrolls.Glyph, original *host.Bytes) *scrolls.Glyph {
	if g == nil || !usesOriginal(g) {
		return g
	}
	own := *g
	own.Attrs = port.Without(g.Attrs, "undo")
	if original == nil {
		return &own
	}
	var words []any
	for _, word := range port.Strings(g.Attrs, "undo") {
		words = append(words, strings.ReplaceAll(word, originalWord, string(*original)))
	}
	own.Attrs["undo"] = words
	if port.Secret(g) {
		own.Secret = append(slices.Clip(g.Secret), "undo")
	}
	return &own
}

// usesOriginal says whether `undo` needs what `found` says. Without `found`, the word is only text.
func usesOriginal(g *scrolls.Glyph) bool {
	return len(port.Strings(g.Attrs, "found")) > 0 &&
		slices.ContainsFunc(port.Strings(g.Attrs, "undo"), func(word string) bool { return strings.Contains(word, originalWord) })
}

// ShowFound implements port.FoundRedactor.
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

// TellFound implements port.Teller.
func (reconciler) TellFound(found json.RawMessage) string {
	var said host.Bytes
	if string(found) == "null" || json.Unmarshal(found, &said) != nil {
		return "nothing"
	}
	return string(said)
}
