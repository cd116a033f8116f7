package single_test

import (
	"context"
	"errors"
	"testing"

	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
)

// busySettings cannot be removed while busy is true, and have an unknown text.
type busySettings struct {
	settings
	busy    *bool
	unknown *port.Unknown
}

func (s busySettings) Want(ctx context.Context, w *port.World, v single.View[value]) (single.Target[value], error) {
	target, err := s.settings.Want(ctx, w, v)
	target.Unknown = s.unknown
	return target, err
}

func (s busySettings) Undeclare(context.Context, *port.World, single.View[value]) (single.Target[value], error) {
	return single.Target[value]{Effect: port.EffectDelete, Forget: *s.busy}, nil
}

func TestAnApplyDoesNotRemoveAResourceThatThePlanKept(t *testing.T) {
	busy := true
	d := drive(t, busySettings{settings: settings{}, busy: &busy})
	made := d.turn("x")
	_, err := d.Enact(t.Context(), d.w, nil, []*port.Turn{made})
	d.must(err)
	d.record = made.Step.After
	planned := d.turn("")
	busy = false
	now := d.turn("")
	now.Planned = planned
	if d.must(d.Prepare(context.Background(), d.w, now)); now.Acts || now.Changes[0].Effect != port.EffectForget {
		t.Errorf("the run does %+v", now.Changes)
	}
}

func TestAnUnknownValueIsDeferredOnlyIfAnEarlierChangeMayProvideIt(t *testing.T) {
	unknown := &port.Unknown{Subject: "text", Err: errMissing, From: func(t *port.Turn) bool { return t.Resource == "key" }}
	d := drive(t, busySettings{settings: settings{}, unknown: unknown})
	d.w.Earlier = []*port.Turn{{Request: port.Request{Resource: "motd"}}}
	if err := d.Prepare(context.Background(), d.w, d.turn("x")); !errors.Is(err, errMissing) {
		t.Errorf("after an unrelated turn: got %v, want %v", err, errMissing)
	}
	d.w.Earlier = append(d.w.Earlier, &port.Turn{Request: port.Request{Resource: "key"}, Changes: []port.Change{{Key: "file:key"}}})
	turn := d.turn("x")
	if d.must(d.Prepare(context.Background(), d.w, turn)); turn.Changes[0].Reason != "text known during the run, after file:key" {
		t.Errorf("the plan says %q", turn.Changes[0].Reason)
	}
}
