package single_test

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A value is the state of a setting. No look finds its Note, and its Clock changes by itself.
type value struct {
	Text  string `json:"text"`
	Note  string `json:"note,omitempty"`
	Clock int    `json:"clock,omitempty"`
}

// settings is a Resource without hooks. The map is its host.
type settings map[string]value

var errMissing = errors.New("a program is missing")

func (settings) Name(g *scrolls.Glyph) string { return strings.ToLower(port.Str(g.Attrs, "name")) }

func (settings) Preload(context.Context, *port.World, []*scrolls.Glyph, []string) ([]port.Mistake, error) {
	return nil, nil
}

func (s settings) Look(_ context.Context, _ *port.World, name string) (value, error) {
	return s[name], nil
}

func (settings) Want(_ context.Context, _ *port.World, v single.View[value]) (single.Target[value], error) {
	target := single.Target[value]{To: v.Now, Effect: port.EffectWrite}
	if target.To.Text = port.Str(v.Glyph.Attrs, "text"); target.To.Text == "needs a program" {
		target.Missing = errMissing
	}
	return target, nil
}

func (settings) Undeclare(_ context.Context, _ *port.World, v single.View[value]) (single.Target[value], error) {
	return single.Target[value]{To: v.Found, Effect: port.EffectRestore}, nil
}

func (s settings) Enact(_ context.Context, _ *port.World, _ port.Store, c single.Change[value]) error {
	if c.To.Text == "refused" {
		return errors.New("the host refuses")
	}
	s[c.Resource] = value{Text: c.To.Text}
	return nil
}

func (settings) Show(v value) map[string]any {
	if v.Text == "" {
		return nil
	}
	return map[string]any{"text": v.Text}
}

func (settings) Hooks() single.Hooks[value] { return single.Hooks[value]{} }

var kind = &port.Kind{Sort: "setting", Kind: scrolls.Kind{Name: "setting", Version: 1, LabelAttr: "name"}}

func setting(name, text string) *scrolls.Glyph {
	return &scrolls.Glyph{Kind: kind.Name, Version: 1, Key: scrolls.MakeKey(kind.Name, name), Attrs: scrolls.Attrs{"name": name, "text": text}}
}

// A driver plays the engine for the setting "it".
type driver struct {
	*testing.T
	single.Reconciler[value]
	w      *port.World
	record *state.Record
}

func drive(t *testing.T, own single.Resource[value]) *driver {
	h, err := host.OpenHost(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	w := port.NewWorld(h, nil)
	t.Cleanup(func() { w.Close(); h.Close() })
	return &driver{T: t, Reconciler: single.New(kind, own), w: w}
}

func (d *driver) must(err error) {
	d.Helper()
	if err != nil {
		d.Fatal(err)
	}
}

// turn works out the turn that declares a text; "" removes the glyph.
func (d *driver) turn(text string) *port.Turn {
	req := port.Request{Lineage: "test", Leaf: "leaf", Sort: kind.Sort, Resource: "it", Record: d.record}
	if text != "" {
		req.Set = []*scrolls.Glyph{setting("it", text)}
	} else {
		layer := d.record.Layers[0]
		req.Drop = map[scrolls.Key]*scrolls.Glyph{layer.Key: layer.Glyph}
	}
	t, err := d.Turn(d.Context(), d.w, req)
	d.must(err)
	return t
}

func (d *driver) apply(text string) *port.Turn {
	t := d.turn(text)
	d.must(d.Prepare(context.Background(), d.w, t))
	d.must(d.Capture(d.Context(), d.w, nil, []*port.Turn{t}))
	_, err := d.Enact(d.Context(), d.w, nil, []*port.Turn{t})
	if d.must(err); t.Step != nil {
		d.record = t.Step.After
	}
	return t
}

func TestThePlannedOperationDependsOnTheJournalAndTheHost(t *testing.T) {
	onHost := settings{"it": {Text: "original"}}
	d := drive(t, onHost)
	for _, c := range []struct {
		byHand, declare string
		op              state.Op
		leaves          string
	}{
		{"", "one", state.Install, "one"},
		{"", "one", state.Noop, "one"},
		{"", "two", state.Replace, "two"},
		{"drift", "two", state.Repair, "two"},
		{"", "", state.Remove, "original"},
	} {
		if c.byHand != "" {
			onHost["it"] = value{Text: c.byHand}
		}
		turn, op := d.apply(c.declare), state.Noop
		if turn.Step != nil {
			op = turn.Changes[0].Op
		}
		if op != c.op || turn.Acts != (op != state.Noop) || onHost["it"].Text != c.leaves {
			t.Fatalf("%+v: the op is %s, it acts: %v, and the host has %v", c, op, turn.Acts, onHost)
		}
	}
	if d.record != nil {
		t.Errorf("a record stays: %+v", d.record)
	}
}

func TestUndoRestoresThePreviousStateNotTheInitialOne(t *testing.T) {
	onHost := settings{"it": {Text: "original"}}
	d := drive(t, onHost)
	d.apply("one")
	onHost["it"] = value{Text: "by hand"}
	d.must(d.Undo(t.Context(), d.w, nil, d.apply("two").Step))
	if onHost["it"].Text != "by hand" {
		t.Errorf("the host has %v", onHost)
	}
}

func TestUndoLeavesAResourceAloneIfItWasAlreadyCorrect(t *testing.T) {
	onHost := settings{"it": {Text: "one"}}
	d := drive(t, onHost)
	turn := d.apply("one")
	if c := turn.Changes[0]; turn.Acts || c.Effect != port.EffectRecord {
		t.Fatalf("it acts: %v, and the change is %+v", turn.Acts, c)
	}
	onHost["it"] = value{Text: "by hand"}
	if d.must(d.Undo(t.Context(), d.w, nil, turn.Step)); onHost["it"].Text != "by hand" {
		t.Errorf("the host has %v", onHost)
	}
}

func TestAResourceIsLeftAloneIfItsOriginalStateIsUnknown(t *testing.T) {
	onHost := settings{}
	d := drive(t, onHost)
	d.apply("one")
	d.record.Found = nil
	if turn := d.apply(""); turn.Changes[0].Effect != port.EffectForget || onHost["it"].Text != "one" || d.record != nil {
		t.Errorf("the change is %+v, and the host has %v", turn.Changes[0], onHost)
	}
}

func TestDamagedJournalDataIsAnErrorAndChangesNothing(t *testing.T) {
	onHost := settings{}
	d := drive(t, onHost)
	turn := d.apply("one")
	turn.Step.Inverse, d.record.Found = json.RawMessage("[]"), json.RawMessage("[]")
	if err := d.Undo(t.Context(), d.w, nil, turn.Step); err == nil || !strings.HasPrefix(err.Error(), "read the step on setting it: ") {
		t.Errorf("undo: %v", err)
	}
	request := turn.Request
	request.Record = d.record
	if _, err := d.Turn(t.Context(), d.w, request); err == nil || !strings.HasPrefix(err.Error(), "read the record of setting it: ") {
		t.Errorf("turn: %v", err)
	}
	if onHost["it"].Text != "one" {
		t.Errorf("the host has %v", onHost)
	}
}

func TestPlanningSeesEarlierPlannedChangesAndPendingUndos(t *testing.T) {
	onHost := settings{"it": {Text: "original"}}
	d := drive(t, onHost)
	first := d.turn("one")
	if d.must(d.Prepare(context.Background(), d.w, first)); d.turn("one").Acts || onHost["it"].Text != "original" {
		t.Errorf("the second turn does not see the first, or planning changed the host: %v", onHost)
	}
	if d.must(d.Foresee(context.Background(), d.w, first.Step)); d.turn("original").Acts {
		t.Error("the turn does not see the undo before it")
	}
}

func TestAMissingProgramIsAnErrorUnlessAnEarlierChangeMayInstallIt(t *testing.T) {
	d := drive(t, settings{})
	if err := d.Prepare(context.Background(), d.w, d.turn("needs a program")); !errors.Is(err, errMissing) {
		t.Errorf("as the first turn: %v", err)
	}
	d.w.AfterChanges = true
	d.must(d.Prepare(context.Background(), d.w, d.turn("needs a program")))
}

func TestApplyingStopsAtTheFirstFailedChangeAndReturnsItsIndex(t *testing.T) {
	onHost := settings{}
	d := drive(t, onHost)
	failed, err := d.Enact(t.Context(), d.w, nil, []*port.Turn{d.turn("one"), d.turn("refused"), d.turn("three")})
	if failed != 1 || err == nil || onHost["it"].Text != "one" {
		t.Errorf("turn %d failed with %v, and the host has %v", failed, err, onHost)
	}
}

func TestTwoGlyphsForOneResourceAreRejected(t *testing.T) {
	d, first, second := drive(t, settings{}), setting("it", "one"), setting("IT", "two")
	_, mistakes, err := d.Locate(t.Context(), d.w, []*scrolls.Glyph{first, setting("other", "x"), second}, nil)
	if err != nil || len(mistakes) != 1 || mistakes[0].Glyph != second || mistakes[0].Other != first {
		t.Errorf("the mistakes are %+v (%v)", mistakes, err)
	}
}

func TestTheOriginalStateIsShownWithoutPrivateFields(t *testing.T) {
	for want, found := range map[string]value{"text original": {Text: "original", Note: "private"}, "nothing": {}} {
		d := drive(t, settings{"it": found})
		if d.apply("one"); d.TellFound(d.ShowFound(d.record)) != want {
			t.Errorf("%+v is shown as %q", found, d.TellFound(d.ShowFound(d.record)))
		}
	}
}

// hooked is a Resource with every hook. It lists the calls of those that return no state.
type hooked struct {
	settings
	calls *[]string
}

func (h hooked) Hooks() single.Hooks[value] {
	return single.Hooks[value]{
		LookFor: h.LookFor, Carry: h.Carry, Compared: h.Compared, Resting: h.Resting, There: h.There, Settle: h.Settle, Prepare: h.Prepare,
		Capture: h.Capture, Rank: port.RankUser, Stays: h.Stays, Adopt: h.Adopt, InFile: h.InFile,
	}
}

func (h hooked) called(name string) error { *h.calls = append(*h.calls, name); return nil }

func (h hooked) LookFor(_ context.Context, _ *port.World, v single.View[value]) (value, error) {
	return h.settings[v.Resource], h.called("LookFor")
}

func (hooked) Carry(now, left value) value   { now.Note = left.Note; return now }
func (hooked) Compared(v value) any          { return []any{strings.ToLower(v.Text), v.Clock} }
func (hooked) Resting(v value) value         { v.Clock = 0; return v }
func (hooked) There(single.View[value]) bool { return false }

func (h hooked) Settle(ctx context.Context, _ *port.World, _ single.View[value], target single.Target[value], _ *single.Target[value]) (single.Target[value], error) {
	target.To.Note += "+"
	target.Postpone = target.To.Text == "later"
	return target, h.called("Settle")
}

func (h hooked) Prepare(context.Context, *port.World, *port.Turn, single.Change[value]) error {
	return h.called("Prepare")
}

func (h hooked) Capture(context.Context, *port.World, port.Store, single.Change[value]) error {
	return h.called("Capture")
}

func (hooked) Stays(c single.Change[value], _ bool) string { return "a trace of " + c.From.Text }

func (h hooked) Adopt(_ context.Context, _ *port.World, id string) (scrolls.Attrs, error) {
	return setting(id, h.settings[id].Text).Attrs, nil
}

func (hooked) InFile(_ context.Context, _ *port.World, file string) []string { return []string{file} }

func TestHooksAreCalledInTheOrderOfTheRunAndOnlyForAChange(t *testing.T) {
	var calls []string
	d := drive(t, hooked{settings{}, &calls})
	if d.apply("one"); !slices.Equal(calls, []string{"LookFor", "Settle", "Prepare", "Capture"}) {
		t.Errorf("for a change: %v", calls)
	}
	calls = nil
	if d.apply("one"); !slices.Equal(calls, []string{"LookFor", "Settle"}) {
		t.Errorf("without a change: %v", calls)
	}
}

func TestAResourceCanChooseWhichStateFieldsAreComparedAndJournaled(t *testing.T) {
	onHost := settings{"it": {Text: "original"}}
	d := drive(t, hooked{onHost, new([]string)})
	if d.apply("one").Changes[0].There {
		t.Error("There is not asked")
	}
	if d.apply("two"); !strings.Contains(string(d.record.After), `"note":"++"`) {
		t.Errorf("the note of the first step is not carried on: %s", d.record.After)
	}
	planned := d.turn("TWO")
	if planned.Acts {
		t.Error("a difference that Compared leaves out is a change")
	}
	if onHost["it"] = (value{Text: "two", Clock: 7}); d.turn("TWO").Moved(planned) {
		t.Error("a field that Resting leaves out makes the plan stale")
	}
	if onHost["it"] = (value{Text: "other"}); !d.turn("TWO").Moved(planned) {
		t.Error("another text does not make the plan stale")
	}
	was := maps.Clone(onHost)
	if turn := d.apply("later"); !turn.Postpone || turn.Step != nil || !maps.Equal(onHost, was) {
		t.Errorf("a turn that Settle postponed has the step %+v, and the host has %v", turn.Step, onHost)
	}
}

func TestTheTypeHasOnlyThePartsOfItsHooks(t *testing.T) {
	d := drive(t, hooked{settings{}, new([]string)})
	step, own := d.apply("one").Step, d.Type()
	attrs, err := own.Adoption.Adopt(t.Context(), d.w, kind.Name, "it")
	rank, stays := own.ByProducts.Rank(nil, nil), own.Undoing.Stays(step, true)
	if err != nil || attrs["text"] != "one" || rank != port.RankUser || stays != "a trace of one" || own.Adoption.InFile == nil {
		t.Errorf("with hooks: %v (%v), rank %d, stays %q", attrs, err, rank, stays)
	}
	own = drive(t, settings{}).Type()
	if own.Adoption.Adopt != nil || own.ByProducts.Rank != nil || own.Undoing.Stays(step, true) != "" || own.Adoption.InFile != nil {
		t.Errorf("without hooks: %+v", own)
	}
}
