package commands

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"golem/apply"
	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// sealKeyMeta is where the journal has the key that plan files are sealed with.
const sealKeyMeta = "plan_key"

// sealKey reads the journal's key for plan files; an empty one if there is none. It takes the Meta method of a
// state.Reader or state.Journal.
func sealKey(meta func(name string) (string, error)) (plan.SealKey, error) {
	var key plan.SealKey
	text, err := meta(sealKeyMeta)
	if err == nil && text != "" {
		err = json.Unmarshal([]byte(text), &key)
	}
	if err != nil {
		return key, fmt.Errorf("read the key for plan files: %w", err)
	}
	return key, nil
}

// makeSealKey is sealKey, but if there is no key, it makes one, and a journal to keep it in.
func (s *session) makeSealKey(ctx context.Context) (key plan.SealKey, err error) {
	err = s.reading(func(r *state.Reader) error {
		key, err = sealKey(r.Meta)
		return err
	})
	if err != nil || key.Identity != "" {
		return key, err
	}
	journal, err := s.openJournal(ctx)
	if err != nil {
		return key, err
	}
	if key, err = sealKey(journal.Meta); err == nil && key.Identity == "" { // else another plan made one meanwhile
		key, err = addSealKey(journal)
	}
	return key, errors.Join(err, journal.Close())
}

func addSealKey(journal *state.Journal) (plan.SealKey, error) {
	key, err := plan.NewSealKey()
	if err != nil {
		return key, err
	}
	text, err := json.Marshal(key)
	if err != nil {
		return key, fmt.Errorf("keep the key for plan files: %w", err)
	}
	return key, journal.Do(func(tx *state.Tx) error { return tx.SetMeta(sealKeyMeta, string(text)) })
}

// savePlan writes a plan with all that applying it takes to a file.
func (s *session) savePlan(file string, g goal, p *plan.Plan, key plan.SealKey) error {
	if p.Busy != nil {
		return port.WithHint("save the plan: another golem is running; try again when it has ended", "plan again once it has")
	}
	if p.Terse().Recovers != nil {
		return port.WithHint(
			"save the plan: an earlier run must be recovered first",
			"run golem recover",
		)
	}
	snap, err := s.outline()
	if err != nil {
		return err
	}
	o := s.options()
	head := plan.SavedHead{
		Golem: version, Made: time.Now().UTC().Format(time.RFC3339), Command: "apply", Lineage: g.lineage, Host: p.Host,
		Machine: o.Machine, Root: o.Root, Journal: snap.Journal, Revision: p.Revision, View: p.View(), Document: p.Document(),
	}
	body := plan.SavedBody{Policies: g.policies, NoObserve: s.Bool("no-observe"), Destroy: g.destroy, Choice: s.choice()}
	if g.destroy {
		head.Command = "destroy"
	}
	if g.scroll != nil {
		head.Source, body.Digest = g.scroll.Source, g.scroll.Digest
		body.Inputs = s.inputs(g.scroll.Source)
	}
	if scroll := g.wanted(); scroll != nil {
		own := *scroll
		own.Files = nil // sources are for snippets
		body.Scroll = &own
	}
	if body.Clone, err = json.Marshal(s.clone); err != nil {
		return err
	}
	if body.Prints, err = p.Prints(); err == nil {
		err = body.Collect()
	}
	if err == nil {
		var files map[string]string
		if body.Tried, files, err = reconcilers.Trials(s.host); err == nil {
			err = body.AddFiles(files)
		}
	}
	if err != nil {
		return err
	}
	if s.job != nil {
		file, body.Inputs = s.job.PlanFile, plan.SavedInputs{Sources: s.job.Sources}
	}
	return plan.Save(file, head, body, key)
}

// inputs are what the scroll was loaded with.
func (s *session) inputs(path string) plan.SavedInputs {
	in := plan.SavedInputs{Path: path, Name: s.String("name"), Vars: s.StringSlice("var"), Environ: os.Environ(), Piped: s.piped}
	for _, file := range s.StringSlice("var-file") {
		if full, err := scrolls.Abs(file); err == nil && s.piped[file] == nil {
			file = full
		}
		in.VarFiles = append(in.VarFiles, file)
	}
	if s.inventory != nil {
		in.Inventory, _ = scrolls.Abs(s.inventory.Path) // without it, the plan is only taken for stale
	}
	in.Environ = slices.DeleteFunc(in.Environ, func(line string) bool { return !strings.HasPrefix(line, "GOLEM_VAR_") })
	return in
}

// checkSavedFlags refuses what golem apply PLANFILE cannot be given.
func (s *session) checkSavedFlags() error {
	if s.Args().Len() > 1 {
		return misuse(s.Command, "it takes one plan file, not %d", s.Args().Len())
	}
	for _, name := range []string{"target", "exclude", "no-observe", "var", "var-file", "name"} {
		if s.IsSet(name) {
			return misuse(s.Command, "--%s is part of the saved plan, and cannot be given anew", name)
		}
	}
	return nil
}

// applySaved is golem apply PLANFILE.
func (s *session) applySaved(ctx context.Context) error {
	if err := s.checkSavedFlags(); err != nil {
		return err
	}
	saved, key, why, err := s.openSaved(s.Args().First(), plan.OpenToApply)
	if err != nil {
		return err
	}
	if len(why) > 0 {
		return &plan.StaleError{Why: append(why, otherGolem(saved)...)}
	}
	dir, err := os.MkdirTemp("", "golem-plan-") // 0700
	if err != nil {
		return fmt.Errorf("unpack the plan file: %w", err)
	}
	defer os.RemoveAll(dir)
	if err := saved.Unpack(dir, key); err != nil {
		return err
	}
	if err := reconcilers.Recall(s.host, saved.Body.Tried, dir); err != nil {
		return err
	}
	collectAt(pace{onceLoaded, len(saved.Body.Prints)})
	moved := slices.Concat(otherGolem(saved), s.scrollMoved(ctx, saved), s.dataMoved(ctx, saved.Body.Scroll))
	if ctx.Err() != nil {
		return ctx.Err()
	}
	b := saved.Body
	return s.enact(ctx, goal{
		command: saved.Head.Command, scroll: b.Scroll, lineage: saved.Head.Lineage, destroy: b.Destroy, policies: b.Policies, saved: saved, moved: moved,
	})
}

// otherGolem tells whether another version made a plan: this one might not do the same.
func otherGolem(saved *plan.Saved) []string {
	if saved.Head.Golem == version {
		return nil
	}
	return []string{fmt.Sprintf("it was made by golem %s, and this is golem %s", plan.Printable(saved.Head.Golem), version)}
}

// openSaved reads a plan file and unseals it with the journal's key. If it was made for another host, root or
// journal, it stays sealed, and why says so.
func (s *session) openSaved(file string, open func(string) (*plan.Saved, error)) (saved *plan.Saved, key plan.SealKey, why []string, err error) {
	if saved, err = open(file); err != nil {
		return nil, key, nil, cmp.Or(s.checkSavedHere(file), err)
	}
	r, err := s.readForeign() // the plan tells whose the journal is
	if err != nil {
		return nil, key, nil, err
	}
	id, err := r.Meta("id")
	if err == nil {
		key, err = sealKey(r.Meta)
	}
	if err = errors.Join(err, r.Close()); err != nil {
		return nil, key, nil, err
	}
	o := s.options()
	if why = saved.Elsewhere(id, o.Machine, o.Root); len(why) == 0 {
		err = saved.Unseal(key)
	}
	return saved, key, why, err
}

// scrollMoved tells whether the scroll has changed since the plan was made of it. A scroll that is gone does not
// matter: the plan has all that it needs.
func (s *session) scrollMoved(ctx context.Context, saved *plan.Saved) []string {
	in := saved.Body.Inputs
	if s.job != nil && s.job.Sources != "" && s.job.Sources != in.Sources {
		return []string{fmt.Sprintf("a file of the scroll %s has changed", plan.Printable(saved.Head.Source))}
	}
	if in.Path == "" {
		return nil
	}
	for _, file := range append([]string{in.Path}, in.VarFiles...) {
		if _, err := os.Stat(file); errors.Is(err, fs.ErrNotExist) && in.Piped[file] == nil {
			return nil
		}
	}
	s.piped = in.Piped
	o := s.loadOptions(ctx)
	o.Environ, o.VarFiles, o.Vars, o.Name = in.Environ, in.VarFiles, in.Vars, in.Name
	o.LeftOut = saved.Body.Choice.LeavesOut
	if planned := saved.Body.Scroll; planned != nil { // whether data moved is told apart
		o.Read = planned.Recall
	}
	changed := fmt.Sprintf("the scroll %s has changed", plan.Printable(in.Path))
	var now *scrolls.Scroll
	var err error
	if in.Inventory != "" {
		if s.inventory, err = s.openInventory(ctx, in.Inventory); err == nil {
			err = s.addInventory(ctx, &o)
		}
	}
	if err == nil {
		now, err = scrolls.Load(in.Path, o)
	}
	if err != nil {
		return []string{changed + ", and cannot be read any more"}
	}
	if now.Digest != saved.Body.Digest {
		return []string{changed}
	}
	return nil
}

// applySaved sets the options of a run that applies a saved plan. It was approved, and must still stand.
func (g goal) applySaved(o *apply.Options, show func(*plan.Plan) error) {
	b := g.saved.Body
	o.NoObserve, o.Choice, o.Unattended = b.NoObserve, b.Choice, false
	o.Saved = &apply.Saved{Journal: g.saved.Head.Journal, Revision: g.saved.Head.Revision, Prints: b.Prints, Moved: g.moved}
	o.Run.Source, o.Run.Digest = g.saved.Head.Source, b.Digest
	o.Approve = func(p *plan.Plan) (bool, error) {
		b.Prints, o.Saved.Prints = nil, nil // they were compared
		err := show(p)
		return err == nil, err
	}
}

// showSaved is golem show PLANFILE.
func (s *session) showSaved() error {
	file := s.Args().First()
	saved, _, why, err := s.openSaved(file, plan.OpenSaved)
	if err != nil {
		return err
	}
	if len(why) > 0 {
		return &plan.FileError{File: file, Why: strings.Join(why, "; ")}
	}
	if s.Bool("json") {
		return plan.WriteJSON(s.out, saved.Head.Document)
	}
	return saved.Head.View.Text(s.printer())
}
