package plan

import (
	"context"
	"errors"
	"testing"

	"golem/reconcilers/port"
	"golem/scrolls"
)

func TestAPlansErrorIsTemporaryOnlyIfEachOfItsErrorsIs(t *testing.T) {
	var p problems
	if err := p.combined(t.Context(), nil); err != nil {
		t.Fatalf("no problem gives %v", err)
	}
	p.add(errors.New("the mirror is down"))
	p.markUnavailable("apt:nginx")
	if temporary, ok := errors.AsType[*port.UnavailableError](p.combined(t.Context(), nil)); !ok || len(temporary.Keys) != 1 {
		t.Errorf("a temporary error gives %#v", temporary)
	}
	lasting := errors.New("no such user")
	p.add(lasting)
	err := p.combined(t.Context(), nil)
	if _, isTemporary := errors.AsType[*port.UnavailableError](err); isTemporary || !errors.Is(err, lasting) {
		t.Errorf("a temporary and a lasting error give %#v", err)
	}
}

func TestACancelledPlanBlamesNoGlyph(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	var p problems
	p.addPlaced(scrolls.PlacedProblem{})
	if err := p.combined(ctx, nil); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}
