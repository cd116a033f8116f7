package user

import (
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/passwd"
	"golem/state"
)

// This file rolls back the removal of an account. The account gets its old uid or gid, and keeps changes made by hand.

// A removal holds an account's states before and after golem removed it. left is the state that golem last applied;
// it differs from before if somebody changed the account by hand.
type removal[S any] struct{ left, before, after S }

// removalOf returns the last removal of an account among the steps that a rollback undoes; nil for none.
func removalOf[S interface{ exists() bool }](w *port.World, sort, name string) (*removal[S], error) {
	for _, s := range slices.Backward(w.StepsSince(sort, name)) {
		if s.Status != state.Done || s.Before == nil || len(s.Inverse) == 0 {
			continue
		}
		var r removal[S]
		if err := errors.Join(json.Unmarshal(s.Before.After, &r.left), json.Unmarshal(s.Inverse, &r.before), json.Unmarshal(s.Expect, &r.after)); err != nil {
			return nil, fmt.Errorf("read the step on the %s %s: %w", sort, name, err)
		}
		if r.before.exists() && !r.after.exists() {
			return &r, nil
		}
	}
	return nil, nil
}

func (s userState) exists() bool  { return s.There }
func (s groupState) exists() bool { return s.There }

// byHand returns the value that a removed user had for an attribute like "shell". It returns the fallback (otherwise) if
// r is nil, or if golem itself had set that value.
func byHand(r *removal[userState], attr, otherwise string) string {
	if r == nil || (slices.Contains(r.before.Set, attr) && r.before.field(attr) == r.left.field(attr)) {
		return otherwise
	}
	return r.before.field(attr)
}

// restoreManualChanges gives a recreated user the password, groups and jobs that people had set by hand before its removal.
func (t *turn) restoreManualChanges(r *removal[userState]) error {
	if r.before.Shadow != "" && t.to.Shadow != "" {
		t.to.Shadow = r.before.Shadow
		for _, attr := range []string{"password", "expires"} {
			t.to.Shadow = passwd.WithField(t.to.Shadow, userFields[attr].at, byHand(r, attr, t.defaultOf(attr)))
		}
		if t.get("password") != t.defaultOf("password") && !t.args().hasPassword {
			t.say("with its password")
		}
	}
	for _, m := range r.before.In {
		_, exists := t.w.Host.Names().Groups[m.Group]
		if exists && !t.to.in(m.Group) && !slices.Contains(r.before.Joined, m.Group) {
			t.join(m)
			t.say("joins %s", m.Group)
		}
	}
	for _, f := range r.after.Revoked {
		switch n, err := t.w.Look(f.Path); {
		case err != nil:
			return err
		case n.Type != host.Absent || t.w.Needed(f.Path):
		case t.to.uid() != r.before.uid() || !isDir(t.w, path.Dir(f.Path)):
			t.say("%s stays in the backups", host.Quoted(f.Path))
		default:
			t.to.Restored = append(t.to.Restored, f)
			t.say("gets %s back", host.Quoted(f.Path))
		}
	}
	return nil
}
