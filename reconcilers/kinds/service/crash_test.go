package service

import (
	"context"
	"encoding/json"
	"errors"
	"testing"

	"pgregory.net/rapid"

	"golem/e2e/steady"
	"golem/reconcilers/port"
	"golem/reconcilers/testkit/laws"
	"golem/scrolls"
	"golem/state"
)

// sampleAny draws a wish that golem's stopping of units may be part of.
func sampleAny(t *rapid.T) scrolls.Attrs {
	if rapid.Bool().Draw(t, "stop it") {
		a := scrolls.Attrs{"unit": "web", "state": "stopped"}
		if rapid.Bool().Draw(t, "and mask") {
			a["masked"], a["enabled"] = true, false
		}
		return a
	}
	return sampleService(t)
}

// intentOf is a step as the journal has it when the host is not touched yet.
func intentOf(t *rapid.T, s *state.Step) *state.Step {
	data, err := json.Marshal(s)
	own := &state.Step{}
	if err == nil {
		err = json.Unmarshal(data, own)
	}
	if err != nil {
		t.Fatal(err)
	}
	return own
}

var errKilled = errors.New("killed")

// killAt lets the host fail at its n-th change, and at every one after it.
func killAt(b *laws.Bench, n int) {
	calls := 0
	b.World.Host.Fault = func(string, string) error {
		if calls++; calls >= n {
			return errKilled
		}
		return nil
	}
}

// Whatever a unit was, whatever is wished, and wherever golem dies on the way there and
// on the way back: in the end the unit is what it was before the step.
func TestAChangeToAUnitIsUndoneAfterACrashAtAnyPoint(t *testing.T) {
	t.Cleanup(steady.Cases(35, 50))
	rapid.Check(t, func(t *rapid.T) {
		b := laws.New(t, subject, &Kind)
		defer b.Close()
		b.Declare(sampleAny(t))
		turn := b.Turn(nil, false)
		if rapid.Bool().Draw(t, "second step") {
			b.Enact(turn)
			drop := rapid.Bool().Draw(t, "drop")
			if !drop {
				b.Declare(sampleAny(t))
			}
			if turn = b.Turn(turn.Step.After, drop); turn.Step == nil {
				return
			}
		}
		was := b.Print()
		intent := intentOf(t, turn.Step)
		killAt(b, rapid.IntRange(1, 12).Draw(t, "killed at"))
		rec := Reconciler{}
		_, err := rec.Enact(context.Background(), b.World, b.Store, []*port.Turn{turn})
		if err != nil && !errors.Is(err, errKilled) {
			t.Fatal(err)
		}
		b.World.Forget()
		killAt(b, rapid.IntRange(1, 12).Draw(t, "killed on the way back at"))
		if err := rec.Undo(context.Background(), b.World, b.Store, intent); err != nil && !errors.Is(err, errKilled) {
			t.Fatal(err)
		}
		b.World.Host.Fault = nil
		b.World.Forget()
		if err := rec.Undo(context.Background(), b.World, b.Store, intent); err != nil {
			t.Fatal(err)
		}
		b.Same("taken back", was)
		if b.World.Host.UnitFilesChanged {
			t.Fatal("systemd was not told to read its files again")
		}
	})
}
