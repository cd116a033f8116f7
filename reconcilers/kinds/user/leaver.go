package user

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/sshd"
	"golem/scrolls"
	"golem/state"
)

// A leaver is a user whose glyph has an expiry date in the past. The account is closed, but the person still has the
// private keys. So golem remembers the public ones, and looks for other accounts that accept them (docs/design/users.md).

// leaverKeys are the SSH keys of a leaver. Journals store them.
type leaverKeys struct {
	// Declared are the keys that the user's glyph had, and has no longer.
	Declared []sshd.Key `json:"declared,omitempty"`
	// Found are the other keys that were in the user's authorized_keys when golem closed the account.
	Found []sshd.Key `json:"found,omitempty"`
}

func isLeaver(g *scrolls.Glyph) bool {
	if g == nil {
		return false
	}
	day, err := time.Parse(time.DateOnly, userArgumentsOf(g.Attrs).expires)
	return err == nil && day.Before(time.Now())
}

func declaredKeys(g *scrolls.Glyph) []sshd.Key {
	if g == nil {
		return nil
	}
	return sshd.KeysIn(userArgumentsOf(g.Attrs).keys())
}

// keysExcept returns the keys that are not in the second list, sorted and each once.
func keysExcept(keys, except []sshd.Key) []sshd.Key {
	kept := slices.DeleteFunc(slices.Sorted(slices.Values(keys)), func(key sshd.Key) bool { return slices.Contains(except, key) })
	return slices.Compact(kept)
}

// rememberLeaverKeys adds the keys that a leaver loses in this step to those from earlier steps.
func (t *turn) rememberLeaverKeys() {
	var keys leaverKeys
	if t.to.Leaver != nil {
		keys = *t.to.Leaver
	}
	t.to.Leaver = nil
	if !isLeaver(t.v.Glyph) {
		return
	}
	stillDeclared := declaredKeys(t.v.Glyph)
	keys.Declared = keysExcept(slices.Concat(keys.Declared, declaredKeys(t.v.Old), sshd.KeysIn(t.v.Left.AddedKeys)), stillDeclared)
	if !isLeaver(t.v.Old) && t.to.Keys != nil {
		keys.Found = keysExcept(sshd.KeysIn(keyLines(*t.to.Keys)), slices.Concat(stillDeclared, keys.Declared))
	}
	if len(keys.Declared)+len(keys.Found) > 0 {
		t.to.Leaver = &keys
	}
}

// otherLogins returns a phrase for each line by which another account accepts a leaver's key.
func (k *leaverKeys) otherLogins(ctx context.Context, w *port.World, leaver string) (phrases []string, err error) {
	// A provider's first account often has the key of somebody who stays. That key is no leaver's if a user declares it.
	var staying []sshd.Key
	for _, record := range w.RecordsOf(UserSort) {
		for _, layer := range record.Layers {
			staying = append(staying, declaredKeys(layer.Glyph)...)
		}
	}
	grants, err := sshd.New(w.Host).GrantsOf(ctx, slices.Concat(k.Declared, keysExcept(k.Found, staying)))
	for _, g := range grants {
		if g.User != leaver {
			phrases = append(phrases, fmt.Sprintf("%s accepts a key of %s, by line %d of %s", host.Quoted(g.User), leaver, g.Line, host.Quoted(g.File)))
		}
	}
	return phrases, err
}

// warnOfLeaver adds the warnings about a user who leaves, or who had left, to the user's planned change.
func warnOfLeaver(ctx context.Context, w *port.World, v userView, g *userTarget) error {
	if letsLeaverIn(w, v, g.To) {
		g.Warnings = append(g.Warnings, port.Warning{Message: fmt.Sprintf(
			"This lets %s log in again, although an earlier run closed that account. If %[1]s has left, close it again at once.", v.Resource)})
	}
	keys := g.To.Leaver
	if keys == nil || string(host.Encode(keys)) == string(host.Encode(v.Now.Leaver)) {
		return nil
	}
	phrases, err := keys.otherLogins(ctx, w, v.Resource)
	if source := sshd.New(w.Host).UnseenKeySource(); source != "" {
		g.Warnings = append(g.Warnings, port.Warning{Message: fmt.Sprintf(
			"golem cannot tell whether sshd's %s lets %s in as another user. Remove that person there, too.", source, v.Resource)})
	}
	for _, phrase := range phrases {
		g.Warnings = append(g.Warnings, port.Warning{Message: "The account " + phrase + ". Remove that line: golem check and golem status fail until then."})
	}
	return err
}

// letsLeaverIn reports whether a rollback, or the removal of the glyph, opens a leaver's account.
func letsLeaverIn(w *port.World, v userView, to userState) bool {
	isOpen := func(s userState) bool {
		day, err := time.Parse(time.DateOnly, expiryText(s.field("expires")))
		return s.There && (err != nil || day.After(time.Now()))
	}
	closesAccount := func(s *state.Step) bool {
		return slices.ContainsFunc(s.Glyphs, func(part state.StepGlyph) bool { return isLeaver(part.New) })
	}
	isUndone := w.RollsBack || len(v.Set) == 0
	hadLeft := isLeaver(v.Old) || slices.ContainsFunc(w.StepsSince(UserSort, v.Resource), closesAccount)
	return isUndone && hadLeft && !isOpen(v.Now) && isOpen(to)
}

// leaverKeysOf returns the keys that the journal has for a leaver; nil for any other user.
func leaverKeysOf(w *port.World, name string) (*leaverKeys, error) {
	record := w.Record(UserSort, name)
	if record == nil || len(record.After) == 0 {
		return nil, nil
	}
	var left userState
	if err := json.Unmarshal(record.After, &left); err != nil {
		return nil, fmt.Errorf("read the journal's record of the user %s: %w", name, err)
	}
	return left.Leaver, nil
}

// HasLeaverKeys reports whether a user is a leaver with keys that no account may accept. It is also true if the
// user's record is damaged, so that the check reports that.
func HasLeaverKeys(w *port.World, name string) bool {
	keys, err := leaverKeysOf(w, name)
	return keys != nil || err != nil
}

// checkLeaver fails while another account accepts a leaver's key.
func checkLeaver(ctx context.Context, w *port.World, name string) error {
	keys, err := leaverKeysOf(w, name)
	if keys == nil {
		return err
	}
	phrases, err := keys.otherLogins(ctx, w, name)
	if err != nil || len(phrases) == 0 {
		return err
	}
	return errors.New("the account " + strings.Join(phrases, "; the account ") + "; remove the key there")
}
