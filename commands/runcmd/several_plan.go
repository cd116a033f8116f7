package runcmd

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"html"
	"os"
	"path/filepath"
	"strconv"

	"golem/apply"
	"golem/commands/fleet"
	"golem/commands/fleet/rollout"
	"golem/plan"
	"golem/reconcilers/system/facts"
)

// planSeveral implements golem plan for several scrolls.
func (opts *planOptions) planSeveral(ctx context.Context, run *severalRun) error {
	if opts.out.IsSet {
		end, err := run.preparePlanFiles(opts.out.Value)
		if err != nil {
			return err
		}
		defer end()
	}
	run.plan = func(ctx context.Context, s *step) error {
		own := *opts
		own.step, own.out.Value = s, s.planFile
		s.run = run
		return own.planScroll(ctx, run.newPlanner(&own.plannerOptions))
	}
	if run.sequence(false).Plan(ctx, true); run.fatal != nil || ctx.Err() != nil {
		return cmp.Or(run.fatal, ctx.Err())
	}
	err := opts.printNotes(run)
	if err == nil && opts.out.IsSet {
		err = opts.saveSeveral(run)
	}
	if err != nil {
		return err
	}
	return run.result()
}

// newPlanner returns the planner for the step that run.env is set up for.
func (run *severalRun) newPlanner(opts *plannerOptions) *planner {
	pl := newPlanner(run.env, opts)
	run.loader.ShareInputs(pl.loader)
	return pl
}

func (run *severalRun) preparePlanFiles(path string) (end func(), err error) {
	if path == "" {
		return nil, run.env.Usagef("--out is empty; perhaps a variable in it is not set")
	}
	if err := fleet.CheckPlanPath(path); err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "golem-plan-")
	if err != nil {
		return nil, fmt.Errorf("save the plan to %s: %w", path, err)
	}
	for i, s := range run.steps {
		s.planFile = filepath.Join(dir, strconv.Itoa(i))
	}
	return func() { os.RemoveAll(dir) }, nil
}

func (opts *planOptions) saveSeveral(run *severalRun) error {
	if run.has(func(s *step) bool { return s.state == rollout.Stopped }) {
		run.env.UI.Warn("golem: ", "nothing was saved, because not every scroll has a plan")
		return nil
	}
	var plans []fleet.LocalPlan
	for _, s := range run.steps {
		plans = append(plans, fleet.LocalPlan{Scroll: s.Name, File: s.planFile, WaitsFor: s.waitsFor()})
	}
	if err := fleet.WriteLocalPlans(opts.out.Value, facts.Hostname(run.env.Host), plans); err != nil {
		return err
	}
	if run.env.UI.JSON || opts.html || opts.markdown {
		return nil
	}
	return run.env.UI.Printer().Printf("Saved. To apply this plan, run: golem apply %s\n", plan.Printable(opts.out.Value))
}

// separate calls severalRun.separate ahead of a step's plan. s is nil in a run of one scroll.
func (s *step) separate() error {
	if s == nil {
		return nil
	}
	return s.run.separate()
}

// waitsFor returns the scrolls that must run before the step can be planned, or nil.
func (s *step) waitsFor() []string {
	if s.state != rollout.Waiting {
		return nil
	}
	return s.earlier
}

// printNotes ends the output of the plans. With --json, it prints the whole document.
func (opts *planOptions) printNotes(run *severalRun) (err error) {
	notes, out := run.notes(opts.appliesScroll()), run.env.UI.Printer()
	if run.env.UI.JSON {
		return run.printJSON(notes)
	}
	if !opts.html && !opts.markdown {
		return run.say(notes)
	}
	for _, note := range notes {
		err = errors.Join(err, out.Printf("\n<p>%s</p>\n", html.EscapeString(plan.Printable(note))))
	}
	return err
}

// A scrollPlanJSON is one scroll's entry in plan --json. docs/scrolls.schema.json describes it.
type scrollPlanJSON struct {
	Name     string              `json:"name"`
	ExitCode int                 `json:"exit_code"`
	Failures []apply.HostFailure `json:"failures"`
	WaitsFor []string            `json:"waits_for,omitempty"`
	Plan     json.RawMessage     `json:"plan,omitempty"`
}

func (run *severalRun) printJSON(notes []string) error {
	var entries []scrollPlanJSON
	for _, s := range run.steps {
		entries = append(entries, scrollPlanJSON{s.name(), int(s.code), append([]apply.HostFailure{}, s.failures...), s.waitsFor(), s.json.Bytes()})
	}
	doc := map[string]any{"format_version": plan.FormatVersion, "host": facts.Hostname(run.env.Host), "scrolls": entries}
	if len(notes) > 0 {
		doc["notes"] = notes
	}
	return plan.WriteJSON(run.env.UI.Stdout, doc)
}

// openSeveral returns the run for a plan file that planSeveral has written, or nil for any other file. end removes the
// steps' plan files.
func openSeveral(pl *planner, path string) (run *severalRun, end func(), _ error) {
	file, err := fleet.OpenPlanFile(path)
	if err != nil {
		return nil, nil, nil //nolint:nilerr // the ordinary command meets the same error
	}
	defer file.Close()
	if !file.IsLocal() {
		return nil, nil, nil
	}
	dir, err := os.MkdirTemp("", "golem-plan-")
	if err != nil {
		return nil, nil, fmt.Errorf("unpack the plan file: %w", err)
	}
	plans, err := file.Extract(dir)
	if err != nil {
		return nil, nil, errors.Join(err, os.RemoveAll(dir))
	}
	run = &severalRun{env: pl.env, loader: pl.loader}
	for _, p := range plans {
		s := &step{Scroll: fleet.Scroll{Name: p.Scroll}, planFile: p.File, earlier: p.WaitsFor, state: rollout.Planned}
		if len(p.WaitsFor) > 0 {
			s.state = rollout.Waiting
		}
		run.steps = append(run.steps, s)
	}
	return run, func() { os.RemoveAll(dir) }, nil
}

// showSaved implements golem show for the file of openSeveral.
func (run *severalRun) showSaved() error {
	var notes []string
	for _, s := range run.steps {
		if s.state == rollout.Waiting {
			notes = append(notes, "Note: "+fleet.UnsavedText(s.Name, s.earlier))
			continue
		}
		if err := errors.Join(run.separate(), showSavedPlan(run.env, s.planFile, &s.json)); err != nil {
			return err
		}
	}
	if run.env.UI.JSON {
		return run.printJSON(notes)
	}
	return run.say(notes)
}

func (run *severalRun) say(notes []string) (err error) {
	out := run.env.UI.Printer()
	for _, note := range notes {
		err = errors.Join(err, out.Printf("\n"), out.Say("%s", plan.Printable(note)))
	}
	return err
}

// graphSeveral implements golem graph for several scrolls.
func (opts *graphOptions) graphSeveral(ctx context.Context, run *severalRun) error {
	run.plan = func(ctx context.Context, _ *step) error {
		if err := run.separate(); err != nil {
			return err
		}
		return opts.draw(ctx, run.newPlanner(&opts.plannerOptions))
	}
	run.sequence(false).Plan(ctx, true)
	return run.result()
}
