package command

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/reconcilers/undo/capture"
	"golem/scrolls"
	"golem/state"
)

// This file runs commands with `capture` on a copy of the host during planning, so that the plan can list their changes.

// A trial is the result of a captured command that ran during planning. Its changes are not yet applied to the host.
type trial struct {
	out     *capture.Outcome
	listing string // the changes, formatted for the plan
}

// A SavedTrial is the result of a captured command that ran during planning, as a plan file stores it.
type SavedTrial struct {
	Outcome *capture.Outcome `json:"outcome"`
	Listing string           `json:"listing"`
}

// Trials implements port.Trier. It encodes the results of the commands that ran during planning, for a plan file, and
// returns the files that they need, by content hash.
func (reconciler) Trials(h *host.Host) (json.RawMessage, map[string]string, error) {
	all, files := map[string]SavedTrial{}, map[string]string{}
	for id, t := range trials(h) {
		all[id] = SavedTrial{t.out, t.listing}
		own, err := t.out.Files()
		if err != nil {
			return nil, nil, err
		}
		maps.Copy(files, own)
	}
	if len(all) == 0 {
		return nil, nil, nil
	}
	return host.Encode(all), files, nil
}

// Recall implements port.Trier. It loads the results that Trials saved in a plan file; dir holds their files.
func (reconciler) Recall(h *host.Host, saved json.RawMessage, dir string) error {
	var all map[string]SavedTrial
	if err := json.Unmarshal(saved, &all); err != nil {
		return fmt.Errorf("read what was tried: %w", err)
	}
	for id, t := range all {
		t.Outcome.Unpack(dir)
		trials(h)[id] = &trial{t.Outcome, t.Listing}
	}
	return nil
}

// trials returns the results of the commands that ran during planning, by trialID.
func trials(h *host.Host) map[string]*trial {
	return host.Remember(&h.Cache, "command trials", func() map[string]*trial { return map[string]*trial{} })
}

func trialID(g *scrolls.Glyph) string { return string(g.Key) + " " + runID(g) }

// tried returns the changes that a command made during planning, or nil if it did not run then.
func tried(h *host.Host, g *scrolls.Glyph) *capture.Outcome {
	if t := trials(h)[trialID(g)]; t != nil {
		return t.out
	}
	return nil
}

// Try implements port.Trier. It runs a command on a copy of the host, so that the plan can list its changes. It skips
// commands with `capture = "live"` or `reach`, because they could change the real host.
func (reconciler) Try(ctx context.Context, w *port.World, t *port.Turn) (bool, error) {
	work, ok := t.Work.(*single.Work[State])
	runsCommand := ok && work.Change.To.runs && work.Change.To.way != restoring
	if !runsCommand || !t.Acts || len(t.Set) == 0 {
		return false, nil
	}
	g := t.Set[0]
	if !runsOnCopy(g) || len(argumentsOf(g.Attrs).reach) > 0 || tried(w.Host, g) != nil {
		return false, nil
	}
	was, err := earlierChanges(w, t.Record, work.Change.To)
	if err != nil {
		return false, err
	}
	out, err := runOnOverlay(ctx, w, t.Resource, g, work.Change.To, was)
	if err != nil {
		return false, fmt.Errorf("try %s: %w", g.Key, err)
	}
	var listing string
	if err = managedElsewhere(w, out.Paths); err != nil {
		err = fmt.Errorf("try %s: %w", g.Key, err)
	} else {
		listing, err = listFor(w, out, g, t.Record)
	}
	var parameters []Parameter
	if err == nil && actsOnUnits(g) {
		parameters, err = newParameters(w, out.Paths)
	}
	if err != nil {
		return false, errors.Join(err, out.Close())
	}
	for _, p := range parameters {
		listing += fmt.Sprintf("~ sysctl %s  %s → %s\n", host.Quoted(p.Name), host.Quoted(p.Before), host.Quoted(p.After))
	}
	if actsOnUnits(g) {
		for _, file := range newProfiles(w.Host, out.Paths) {
			listing += fmt.Sprintf("~ apparmor %s  is loaded\n", host.Quoted(file))
		}
	}
	capture.SessionOf(w.Host).Idle = len(out.Paths)+len(out.Actions)+len(out.Dropped) == 0
	trials(w.Host)[trialID(g)] = &trial{out, listing}
	return true, nil
}

// listFor formats the changes that a command made in a copy of the host, without revealing secrets. If env or stdin is
// secret, it lists only paths. If any other argument is, it returns "". Secrets of the command's previous version count, too.
func listFor(w *port.World, out *capture.Outcome, g *scrolls.Glyph, before *state.Record) (string, error) {
	secret := slices.Clone(g.Secret)
	if before != nil {
		for _, layer := range before.Layers {
			secret = append(secret, layer.Glyph.Secret...)
		}
	}
	if slices.ContainsFunc(secret, func(attr string) bool { return attr != "env" && attr != "stdin" }) {
		return "", nil
	}
	l := newLister(w, out.View(), out)
	l.onlyPaths = len(secret) > 0
	return l.list(actsOnUnits(g))
}

// captured checks that golem can record a command's changes on this host, and returns the updated target. If the
// command already ran during planning, the target includes the changes of that run.
func captured(w *port.World, v view, to target) (target, error) {
	if isLive(v.Glyph) {
		if to.To.way != rerunning || v.Now.Ran == "" { // otherwise to.Reason already says that the command runs on the host
			to.Reason += ", on the real host"
		}
		to.Irreversible = append(to.Irreversible, liveLimits)
		return to, canWatch(w.Host)
	}
	if w.Host.Exec == nil {
		if err := canCapture(w.Host); err != nil {
			return to, err
		}
	}
	if reach := argumentsOf(v.Glyph.Attrs).reach; len(reach) > 0 && !hasUndo(v.Glyph) {
		to.Irreversible = append(to.Irreversible, "what it does through "+phrases.AndList(reach)+", which it reaches")
	}
	t := trials(w.Host)[trialID(v.Glyph)]
	if t == nil {
		return to, nil
	}
	if err := t.out.Stands(w.Host); err != nil && !w.Applying {
		return to, &port.AttrError{Attr: "run", Summary: "Host changed since the command was tried", Err: err}
	}
	to.To.out, to.Diff, to.IsListing = t.out, t.listing, true
	to.Reason += ": " + changedText(t.out, false)
	to.Warnings = append(to.Warnings, rpmWarnings(w.Host, v.Glyph, t.out)...)
	if len(t.out.Dropped) > 0 {
		to.Reason += "; golem does not do what it also asked of systemd: " + port.SomeNames(slices.Clone(t.out.Dropped))
	}
	return to, nil
}
