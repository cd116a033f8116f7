package runcmd

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"golem/apply"
	"golem/commands/command"
	"golem/commands/fleet"
	"golem/internal/phrases"
	"golem/plan"
	"golem/state"
)

// ensureSealKey returns the key that plan files are sealed with. It creates the key, and the journal, if needed.
func ensureSealKey(ctx context.Context, env *command.Env) (key plan.SealKey, err error) {
	err = env.WithReader(func(r *state.Reader) error { return state.PlanKeyRow.Load(r, &key) })
	if err != nil || key.Identity != "" {
		return key, err
	}
	journal, err := env.OpenJournal(ctx)
	if err != nil {
		return key, err
	}
	defer func() { err = errors.Join(err, journal.Close()) }()
	if err = state.PlanKeyRow.Load(journal, &key); err != nil || key.Identity != "" {
		return key, err // another golem may have created the key before we got the lock
	}
	if key, err = plan.NewSealKey(); err != nil {
		return key, err
	}
	return key, journal.Do(func(tx *state.Tx) error { return state.PlanKeyRow.Store(tx, key) })
}

// savePlan writes p to a file, with everything needed to apply it.
func (pl *planner) savePlan(ctx context.Context, file string, g goal, p *plan.Plan, key plan.SealKey) error {
	if p.Busy != nil {
		return phrases.WithHint("save the plan: another golem is running; try again when it has ended", "plan again once it has")
	}
	if p.Terse().Recovers != nil {
		return phrases.WithHint("save the plan: an earlier run must be recovered first", "run golem recover")
	}
	snap, err := pl.env.SnapshotWithoutGlyphs()
	if err != nil {
		return err
	}
	o := pl.env.JournalOptions()
	head := plan.SavedHead{
		Golem: pl.env.Version, Made: time.Now().UTC().Format(time.RFC3339), Command: "apply", Lineage: g.lineage,
		Host: p.Host, Machine: o.Machine, Root: o.Root, Journal: snap.Journal, Revision: p.Revision,
		View: p.View(), Document: p.Document(),
	}
	body := plan.SavedBody{Policies: g.policies, NoObserve: pl.opts.noObserve, Destroy: g.destroy, Choice: pl.opts.choice()}
	if g.destroy {
		head.Command = "destroy"
	}
	if g.scroll != nil {
		head.Source, body.Digest = g.scroll.Source, g.scroll.Digest
		body.Inputs = pl.loader.Inputs(g.scroll.Source)
	}
	if g.scroll.IsLeaving() { // it has no source to compare
		body.Inputs = plan.SavedInputs{}
	}
	if scroll := g.desiredScroll(); scroll != nil {
		own := *scroll
		own.Files = nil // the source text is only needed for snippets in diagnostics
		body.Scroll = &own
	}
	if p.Empty() { // annotate did not read git for an empty plan, but applying the plan must record the commit
		if err := pl.loadClone(ctx, g); err != nil {
			return err
		}
	}
	if body.Clone, err = json.Marshal(pl.clone); err != nil {
		return err
	}
	if body.Prints, err = p.Prints(); err == nil {
		err = body.Collect()
	}
	if err == nil {
		var files map[string]string
		if body.Tried, files, err = plan.Trials(pl.env.Host); err == nil {
			err = body.AddFiles(files)
		}
	}
	if err != nil {
		return err
	}
	if pl.env.Job != nil {
		file, body.Inputs = pl.env.Job.PlanFile, plan.SavedInputs{Sources: pl.env.Job.Sources}
	}
	return plan.Save(file, head, body, key)
}

func checkSavedPlanFlags(env *command.Env) error {
	if env.Args.Len() > 1 {
		return env.Usagef("it takes one plan file, not %d", env.Args.Len())
	}
	return env.RejectFlags("--%s is part of the saved plan, and cannot be given anew",
		"target", "exclude", "no-observe", "pull", "var", "var-file", "name")
}

func (r *runner) applySavedPlan(ctx context.Context) error {
	if err := checkSavedPlanFlags(r.env); err != nil {
		return err
	}
	saved, key, mismatches, err := openSavedPlan(r.env, r.opts.planFile, plan.OpenToApply)
	if err != nil {
		return err
	}
	if len(mismatches) > 0 {
		return &plan.StaleError{Why: append(mismatches, versionMismatch(r.env, saved)...)}
	}
	dir, err := os.MkdirTemp("", "golem-plan-") // only the user can read it
	if err != nil {
		return fmt.Errorf("unpack the plan file: %w", err)
	}
	defer os.RemoveAll(dir)
	if err := saved.Unpack(dir, key); err != nil {
		return err
	}
	if err := plan.Recall(r.env.Host, saved.Body.Tried, dir); err != nil {
		return err
	}
	setGCPace(gcPace{growthAfterLoading, len(saved.Body.Prints)})
	loader := r.planner.loader
	changes := slices.Concat(versionMismatch(r.env, saved), loader.ScrollChanges(ctx, saved), loader.DataChanges(ctx, saved.Body.Scroll))
	if err := cmp.Or(ctx.Err(), loader.SecretKeyErr()); err != nil {
		return err
	}
	b := saved.Body
	return r.execute(ctx, goal{
		command: saved.Head.Command, scroll: b.Scroll, lineage: saved.Head.Lineage, destroy: b.Destroy, policies: b.Policies,
		saved:    saved,
		expected: &apply.Saved{Journal: saved.Head.Journal, Revision: saved.Head.Revision, Prints: b.Prints, Moved: changes},
	})
}

// versionMismatch returns a reason to refuse a plan saved by another version of golem, which might act differently.
func versionMismatch(env *command.Env, saved *plan.Saved) []string {
	if saved.Head.Golem == env.Version {
		return nil
	}
	return []string{fmt.Sprintf("it was made by golem %s, and this is golem %s", plan.Printable(saved.Head.Golem), env.Version)}
}

// openSavedPlan reads a plan file and unseals it with the journal's key. A plan for another host, root or journal stays
// sealed, and mismatches lists the differences.
func openSavedPlan(env *command.Env, file string, open func(string) (*plan.Saved, error)) (saved *plan.Saved, key plan.SealKey, mismatches []string, err error) {
	if saved, err = open(file); err != nil {
		return nil, key, nil, cmp.Or(rejectFleetPlan(env, file), err)
	}
	r, err := env.OpenForeignReader() // a journal of another host is reported as a mismatch below
	if err != nil {
		return nil, key, nil, err
	}
	id, err := state.IDRow.Text(r)
	if err == nil {
		err = state.PlanKeyRow.Load(r, &key)
	}
	if err = errors.Join(err, r.Close()); err != nil {
		return nil, key, nil, err
	}
	o := env.JournalOptions()
	if mismatches = saved.Elsewhere(id, o.Machine, o.Root); len(mismatches) == 0 {
		err = saved.Unseal(key)
	}
	return saved, key, mismatches, err
}

// rejectFleetPlan returns an error if file was saved with --on, and so holds the plans of other hosts.
func rejectFleetPlan(env *command.Env, file string) error {
	saved, err := fleet.OpenPlanFile(file)
	if err != nil {
		return err
	}
	defer saved.Close()
	if hosts := saved.Hosts(); hosts != "" {
		return phrases.WithHint(fmt.Sprintf("read the plan file %s: it has the plans of other hosts", file),
			fmt.Sprintf("name them as for the plan, or some of them: golem --on %s %s %s", hosts, env.Spec.Name, file))
	}
	return nil
}

// ShowSavedPlan implements golem show PLANFILE.
func ShowSavedPlan(env *command.Env) error {
	several, end, err := openSeveral(newPlanner(env, &plannerOptions{}), env.Args.First())
	switch {
	case err != nil:
		return err
	case several == nil:
		return showSavedPlan(env, env.Args.First(), env.UI.Stdout)
	}
	defer end()
	return several.showSaved()
}

// showSavedPlan prints an ordinary plan file. With --json, it writes to jsonOut.
func showSavedPlan(env *command.Env, file string, jsonOut io.Writer) error {
	saved, _, mismatches, err := openSavedPlan(env, file, plan.OpenSaved)
	if err != nil {
		return err
	}
	if len(mismatches) > 0 {
		return &plan.FileError{File: file, Why: strings.Join(mismatches, "; ")}
	}
	if env.UI.JSON {
		return plan.WriteJSON(jsonOut, saved.Head.Document)
	}
	return saved.Head.View.Text(env.UI.Printer())
}
