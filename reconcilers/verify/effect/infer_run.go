package effect

import (
	"context"
	"slices"
	"time"

	"golem/reconcilers/port"
	"golem/reconcilers/system/servers"
)

// A plan lacks the unit of a package that it installs, and a content that is known only during the run. So the run judges those.

// addUnjudged records the changes of t that the plan may have judged without all the facts.
func (m *Monitor) addUnjudged(t *port.Turn, at time.Duration) {
	for _, c := range changesOf(t, at) {
		if c.replacement != nil && (m.hasRunPrograms || m.judgedInRun[c.path]) {
			m.unjudged = append(m.unjudged, c)
		}
	}
}

func (m *Monitor) isNew(unit string) bool {
	return unit != "" && !slices.Contains(m.activeBefore, unit) && !m.wasActiveSocket(unit)
}

// Infer returns the needs of the services that this run has started, and of the loaders that it has installed, for the files that it
// has changed since. It returns an error for a change that the plan would have refused, had it known the content.
func (m *Monitor) Infer(ctx context.Context) (needs []Need, _ error) {
	unjudged := m.unjudged
	m.unjudged = nil
	if err := m.judgeLateContent(ctx, slices.DeleteFunc(slices.Clone(unjudged), func(c change) bool { return !m.judgedInRun[c.path] })); err != nil {
		return nil, err
	}
	if !m.mayHaveNewReaders {
		return nil, nil
	}
	m.mayHaveNewReaders = false
	hasLoader := func(c change) bool { return subsystemOf(c.path) != nil && subsystemOf(c.path).unasked != nil }
	mayHaveNewUnits := slices.ContainsFunc(activeUnits(m.host, "*.service"), m.isNew) || m.changesSocket()
	if !mayHaveNewUnits && !slices.ContainsFunc(unjudged, hasLoader) {
		return nil, nil
	}
	m.judge(ctx, unjudged, m.isNew)
	actionFor := func(p Pending) string {
		if m.isNew(p.Unit) {
			return p.firstAction()
		} else if p.Unit == "" {
			return m.unaskedAction(p)
		}
		return ""
	}
	unloaded := slices.DeleteFunc(m.pendingFiles(m.earlier), func(p Pending) bool {
		isWritten := p.change.to != "" && p.change.cause != byRemoval
		canBeLoaded := isWritten && actionFor(p) != ""
		return !canBeLoaded || !m.lacksTrigger(m.world, p) || m.isLoaded(p)
	})
	for _, p := range stillPending(ctx, m.world, unloaded) {
		needs = append(needs, p.need(actionFor(p)))
	}
	return needs, nil
}

// judgeLateContent returns an error if one of some changes needs a restart of a server in use, and no trigger asks for that.
func (m *Monitor) judgeLateContent(ctx context.Context, changes []change) error {
	m.judge(ctx, changes, func(unit string) bool { return !m.isNew(unit) })
	for _, c := range changes {
		for _, p := range m.pendingOf(c, c.from, m.readers().readersOfChange(c), m.earlier) {
			mayNeedStart := p.verdict.Need != servers.NeedsLoad && !m.isNew(p.Unit)
			isUnloadable := mayNeedStart || p.verdict.mistake != ""
			if isUnloadable && !m.hasOwnTrigger(p) && m.mayBeRefused(p) {
				return &unloadedError{unloadedFault(m.world, []Pending{p})}
			}
		}
	}
	return nil
}

// An unloadedError means that a server would not load a change.
type unloadedError struct{ fault }

func (e *unloadedError) Error() string { return "load " + e.path + ": " + e.harm }

// Hint returns the trigger to write.
func (e *unloadedError) Hint() string { return e.asHarm().Advice() }
