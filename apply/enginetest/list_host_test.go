package enginetest

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"golem/apply"
	"golem/apply/revisions"
	"golem/plan"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
	"golem/state"
)

// A listHost takes a list of scrolls through the engine, as the commands do.
type listHost struct {
	*readerHost
	commands int  // how often "probe" has run
	hasKey   bool // "probe make" has run since "probe drop"
	runs     int
	reports  map[string]*apply.Report // of the latest run, by scroll
	order    []string                 // the scrolls of the latest run
}

func newListHost(t applytest.Cleaner) *listHost {
	h := &listHost{readerHost: newReaderHost(t, "")}
	h.probe = func(word string) bool {
		h.commands++
		h.hasKey = word == "make" || (h.hasKey && word != "drop")
		return true
	}
	return h
}

func named(name string, leaves ...*scrolls.Leaf) *scrolls.Scroll {
	s := applytest.ScrollOf(leaves...)
	s.Name, s.Written = name, true
	return s
}

// applyList undoes the scrolls that have left the list, and applies the others until one fails. It reports whether none has.
func (h *listHost) applyList(listed ...*scrolls.Scroll) bool {
	list, all := &scrolls.List{Listing: &scrolls.Listing{Inventory: "here"}}, slices.Clone(listed)
	for _, name := range h.heldScrolls() {
		if !slices.ContainsFunc(listed, func(s *scrolls.Scroll) bool { return s.Name == name }) {
			all = slices.Insert(all, 0, named(name))
		}
	}
	var steps []apply.Options
	for _, s := range all {
		o := plan.OutlineOf(s)
		o.IsInRun, o.IsLeaving = true, !slices.Contains(listed, s)
		list.Scrolls, s.List = append(list.Scrolls, o), list
		steps = append(steps, apply.Options{Scroll: s, Lineage: s.Name})
	}
	return h.runSteps(steps, "")
}

func (h *listHost) heldScrolls() (names []string) {
	r := h.Reader(h.T)
	defer r.Close()
	held, err := r.HeldScrolls()
	if err != nil {
		h.T.Fatalf("%v", err)
	}
	for _, s := range held {
		names = append(names, s.Name)
	}
	return names
}

// rollBackList undoes the latest run in each scroll that has a revision of it, last first.
func (h *listHost) rollBackList() bool {
	undoes, r := fmt.Sprint("run", h.runs), h.Reader(h.T)
	past, err := revisions.ReadPastRuns(r, "")
	if r.Close(); err != nil {
		h.T.Fatalf("%v", err)
	}
	var steps []apply.Options
	var order []string
	for _, name := range slices.Backward(h.order) {
		at := slices.IndexFunc(past.Undoable, func(run revisions.PastRun) bool { return run.Lineage == name && run.Origin.Run == undoes })
		if at < 0 {
			continue
		}
		o := apply.Options{Lineage: name}
		if before := past.Undoable[at].Before; before > 0 {
			o.Back = &revisions.Back{To: before}
		}
		steps, order = append(steps, o), append(order, name)
	}
	for i := range steps {
		steps[i].UndoOrder = order
	}
	return h.runSteps(steps, undoes)
}

func (h *listHost) runSteps(steps []apply.Options, undoes string) (isDone bool) {
	h.beginCount()
	h.runs, h.reports, h.order, isDone = h.runs+1, map[string]*apply.Report{}, nil, true
	for _, o := range steps {
		h.order = append(h.order, o.Lineage)
		own := h.options(o)
		own.Lineage, own.Run.Origin = o.Lineage, state.Origin{Run: fmt.Sprint("run", h.runs), Undoes: undoes}
		r, err := h.ApplyAs(context.Background(), own, func(op, _ string) error {
			if op != "journal checkpoint" { // as in runAs
				h.step(op)
			}
			return nil
		})
		if err != nil {
			h.T.Fatalf("%s: %v", o.Lineage, err)
		}
		if h.reports[o.Lineage], isDone = r, isDone && !r.Partial(); r.Partial() && !r.AwaitsCorrection() {
			break
		}
	}
	return isDone
}

// told returns the plans and reports of the latest run.
func (h *listHost) told() (text string) {
	for _, name := range slices.Sorted(maps.Keys(h.reports)) {
		text += applytest.PlanText(h.T, h.reports[name].Plan) + applytest.ReportText(h.T, h.reports[name])
	}
	return text
}

func (h *listHost) mustApplyList(listed ...*scrolls.Scroll) {
	if !h.applyList(listed...) {
		h.T.Fatalf("the run fails:\n%s", h.told())
	}
}
