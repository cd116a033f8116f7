package effect

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"golem/reconcilers/port"
	"golem/reconcilers/port/triggers"
	"golem/reconcilers/system/systemd"
	"golem/scrolls"
)

// A Forecast predicts which changes of a plan will not take effect. Call AddTurn and AddTrigger in execution order.
type Forecast struct {
	timeline
	clock   time.Duration
	stored  string    // the journal's encoded list of changed files that services have not loaded yet
	earlier []Pending // the files that previous runs left waiting for a reload
	// isVerified is true once the list of files waiting for a reload has been checked against the host, to drop those that
	// were loaded since the last run.
	isVerified bool
	// tablesBefore has the tables that Postfix uses before the run, if the run changes main.cf.
	tablesBefore []table
	harms        []port.Harm
}

// A Run describes the run that a Forecast is for.
type Run struct {
	Lineage string
	// HasScroll is false for golem destroy, rollback and try, which have no scroll to add a reload_on to, and refuse nothing.
	HasScroll bool
	// IsRollback is true for golem rollback, which fails even if a glyph's removal is not in effect.
	IsRollback bool
	// Ignored returns the patterns of ignore_checks in the policy of a glyph's leaf.
	Ignored func(scrolls.Key) []string
}

// A WrittenTrigger is a trigger of the plan, like reload_on.
type WrittenTrigger struct {
	triggers.Watch
	Resource string
}

// NewForecast starts the forecast of a plan. It reads nothing from the host until a file in /etc changes.
func NewForecast(w *port.World, stored string, run Run) *Forecast {
	return &Forecast{
		timeline: timeline{
			Run: run, host: w.Host, world: w, blobs: w.Blobs,
			needsNoRestart: map[string]bool{}, onlyComments: map[string]bool{}, sysctlBefore: map[string]string{},
			verdicts: map[fileOfUnit]verdict{}, judgedInRun: map[string]bool{}, inferred: map[fileOfUnit]bool{},
		},
		stored: stored, earlier: decodePending(w, stored),
	}
}

// AddWritten records a trigger of the plan, whether it fires or not.
func (f *Forecast) AddWritten(t WrittenTrigger) { f.writtenTriggers = append(f.writtenTriggers, t) }

func (f *Forecast) verifiedEarlier(ctx context.Context, w *port.World) []Pending {
	if !f.isVerified {
		f.earlier, f.isVerified = stillPending(ctx, w, f.earlier), true
	}
	return f.earlier
}

// IsOverdue reports whether a reload_on or restart_on must fire although its file does not change in this run. That
// happens if an earlier run changed the file before the trigger was added, and the service has not loaded it since.
func (f *Forecast) IsOverdue(ctx context.Context, w *port.World, t port.Trigger, g *scrolls.Glyph, resource string) bool {
	waits := func(p Pending) bool { return !p.Fired && p.isLoadedBy(t, g, resource) }
	if !f.HasScroll || !slices.ContainsFunc(f.earlier, waits) {
		return false
	}
	w.Host.Trace.Lose(errors.New("the plan depends on when a service was reloaded"))
	return slices.ContainsFunc(f.verifiedEarlier(ctx, w), waits)
}

// AddTurn records the files that a planned change writes, and the units that it starts, stops or reloads.
func (f *Forecast) AddTurn(t *port.Turn) {
	f.clock++
	f.addChanges(t, f.clock)
	f.mayGainFiles = f.mayGainFiles || (t.Acts && t.RunsPrograms)
	for _, u := range t.Units {
		f.addEffect(u)
	}
	f.compareVersions(t)
}

// AddTrigger records a reload, restart or command that a change will trigger. effect is nil for a command.
func (f *Forecast) AddTrigger(g *scrolls.Glyph, effect *port.UnitEffect) {
	f.addHandler(g, "run")
	f.clock++
	f.addCommand(g, f.clock)
	if effect != nil {
		f.addEffect(*effect)
	}
}

func (f *Forecast) addEffect(u port.UnitEffect) {
	f.clock++
	if u.Todo != "" { // the plan already advises a restart of this unit, so do not warn twice
		f.ignore = append(slices.Clip(f.ignore), "effect:"+u.Unit)
	}
	for _, unit := range append([]string{u.Unit}, u.Along...) {
		f.actions = append(f.actions, action{u.Do, unit, f.clock})
	}
}

// Findings returns the harms for which the plan must refuse leaves, and its warnings: those about services, then one for each
// ignored file.
func (f *Forecast) Findings(ctx context.Context, w *port.World) (all []Finding, harms []port.Harm) {
	if len(f.changes)+len(f.omissions) > 0 {
		pending := slices.DeleteFunc(f.pendingFiles(f.verifiedEarlier(ctx, w)), func(p Pending) bool {
			isUnknown := p.change.to == unknownVersion
			needsNoLoad := f.isInEffectAlready(w, p) || systemd.RemovedWith(w, p.Unit) != ""
			return isUnknown || needsNoLoad || f.isLoaded(p)
		})
		f.refuseUnloaded(w, pending)
		all = f.advise(w, pending, "%s reads %s, but this run does not %s it afterwards.", func(Pending) bool { return f.HasScroll })
	}
	if _, changesTables := f.lastChange(postfixSettings); changesTables {
		f.tablesBefore = currentTables(f.host)
	}
	lockOuts, tables, files := f.lockOuts(w), f.unbuiltTables(w, f.tablesBefore), f.fileFaults(w)
	for _, fault := range slices.Concat(lockOuts, tables, files) {
		f.refuse(fault)
	}
	return slices.Concat(findingsOf(lockOuts), all, findingsOf(tables), f.omittedCommands(), findingsOf(files)), f.harms
}

// advise returns a warning for each unit that has not loaded its changed files. It suggests a reload_on or restart_on line
// where that would help, and otherwise a systemctl command.
func (l *timeline) advise(w *port.World, pending []Pending, format string, canTrigger func(Pending) bool) (all []Finding) {
	pending = slices.DeleteFunc(slices.Clone(pending), func(p Pending) bool { // if several services may read the file, warn only about the declared ones
		return declaringGlyph(w, p.units()) == nil && declaringGlyph(w, p.Others) != nil
	})
	for _, files := range groupByUnit(pending) {
		f := describe(files, format)
		lines := triggerLines(w, files, declaringGlyph(w, files[0].units()))
		instruction, fix := lines.instruction(), lines.text
		isOfOtherScroll := slices.ContainsFunc(files[0].units(), func(unit string) bool {
			record := cmp.Or(w.Record(port.UnitSort, unit), w.Record("process", strings.TrimSuffix(unit, ".service")))
			return record != nil && len(record.Layers) > 0 && record.Layers[0].Lineage != l.Lineage
		})
		hasTrigger := !slices.ContainsFunc(files, func(p Pending) bool { return !l.hasUnitTrigger(p) })
		canAddTrigger := fix != "" && !hasTrigger && !needsReboot(files)
		isPending := awaitsTrigger(w, files) || (hasTrigger && !slices.ContainsFunc(files, func(p Pending) bool { return p.Fired }))
		isInThisScroll := !isOfOtherScroll && files[0].RemovedFrom == "" && slices.ContainsFunc(files, canTrigger)
		if !canAddTrigger || !isInThisScroll {
			instruction, fix = "To load the change, run:", f.Fix
		}
		if fix == f.Fix && !isOfOtherScroll && isPending {
			instruction, fix = pendingTriggerAdvice, "golem apply"
		}
		f.Fails = l.isRun && slices.ContainsFunc(files, func(p Pending) bool { return l.failsRun(w, p) })
		all = append(all, f.withFix(w.Host, instruction, fix))
	}
	return all
}

// failsRun reports whether a file that is not in effect after the run makes the run exit 3. A trigger that the user has left
// out of the run, or that another scroll has, is no surprise. Nor is the old setting of a glyph that has left.
func (l *timeline) failsRun(w *port.World, p Pending) bool {
	hasLeft := p.RemovedFrom != "" && !l.IsRollback
	awaitsOwnTrigger := !p.Fired && (p.hasAppliedTrigger(w, l.Lineage) || l.hasUnitTrigger(p))
	isExpected := hasLeft || awaitsOwnTrigger
	return p.isCertain() && !isExpected
}
