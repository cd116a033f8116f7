package user

import (
	"cmp"
	"context"

	"golem/reconcilers/port"
	"golem/reconcilers/system/passwd"
)

// A keysMove describes how golem's SSH keys move from the old home to the new one when a user's home changes.
type keysMove struct {
	// From is the old home, or "" if no keys need removing there. The fields Was and Left hold its authorized_keys before
	// and after golem's keys are removed. WasTime and LeftTime are the file's mtimes.
	From     string  `json:"from,omitempty"`
	Was      *string `json:"was,omitempty"`
	WasTime  int64   `json:"was_time,omitempty"`
	Left     *string `json:"left,omitempty"`
	LeftTime int64   `json:"left_time,omitempty"`
	// Unmakes is true if the step also removes the .ssh directory that golem created.
	Unmakes bool `json:"unmakes,omitempty"`
	// Here holds the content of authorized_keys in the new home, before golem's keys are added.
	Here     *string `json:"here,omitempty"`
	HereTime int64   `json:"here_time,omitempty"`
}

// keysFound is the authorized_keys of a home before golem added keys.
type keysFound struct {
	Home string  `json:"home"`
	Keys *string `json:"keys,omitempty"`
	Time int64   `json:"time,omitempty"`
}

// foundKeys returns the user's authorized_keys from before golem added keys.
func (t *turn) foundKeys() keysFound {
	home := t.to.home()
	if recorded := t.to.FoundKeys; recorded != nil && recorded.Home == home {
		return *recorded
	}
	if t.v.Found.home() != home {
		return keysFound{Home: home}
	}
	return keysFound{home, t.v.Found.Keys, t.v.Found.KeysTime}
}

// withHome returns a user as it would look with another home.
func withHome(w *port.World, s userState, home string) (userState, error) {
	s.Passwd = passwd.WithField(s.Passwd, passwd.PasswdHome, home)
	s.HomeExists, s.Keys, s.KeysTime = false, nil, 0
	err := observeHome(w, &s)
	return s, err
}

// followHome plans to move golem's SSH keys if the user's home changes now, or if somebody changed it since the last
// run. It removes them from the old home, and reads the existing keys of the new home.
func (t *turn) followHome() error {
	now, to := t.v.Now.home(), t.to.home()
	at := now
	if len(t.to.AddedKeys) > 0 {
		at = t.v.Left.home()
	}
	if now == to && at == to {
		return nil
	}
	here, err := withHome(t.w, t.to, to)
	if err != nil {
		return err
	}
	move := &keysMove{Here: here.Keys, HereTime: here.KeysTime}
	if at != to {
		if err := t.leaveKeys(move, at); err != nil {
			return err
		}
		t.to.MadeSSH, t.to.FoundKeys = false, nil
		if to != t.v.Found.home() {
			t.to.FoundKeys = &keysFound{to, here.Keys, here.KeysTime}
		}
	}
	t.to.HomeExists, t.to.Keys, t.to.KeysTime, t.to.Moved = here.HomeExists, here.Keys, here.KeysTime, move
	return nil
}

// leaveKeys plans the removal of golem's SSH keys from a user's old home, and stores the result in the given keysMove.
func (t *turn) leaveKeys(move *keysMove, home string) error {
	was, err := withHome(t.w, t.to, home)
	if err != nil {
		return err
	}
	line := t.to.Passwd
	t.to.Passwd, t.to.Keys, t.to.KeysTime = was.Passwd, was.Keys, was.KeysTime
	t.removeKeys(t.to.AddedKeys)
	move.From, move.Was, move.WasTime, move.Left, move.LeftTime = home, was.Keys, was.KeysTime, t.to.Keys, t.to.KeysTime
	move.Unmakes = was.MadeSSH && !t.to.MadeSSH
	t.to.Passwd = line
	return nil
}

// A keysEdit changes one authorized_keys.
type keysEdit struct {
	// home is the home directory that holds the file; "" means the user's current home.
	home     string
	from, to *string
	// time is the mtime to give the file if it ends up with exactly the planned content. 0 means the current time.
	time int64
	// unmakes is true if the .ssh directory that golem created is removed with the file.
	unmakes bool
	// backsUp is true if the edit replaces a line that somebody wrote by hand.
	backsUp bool
}

// keysEditOf returns the edit of authorized_keys for a user whose home does not change.
func keysEditOf(m userChange) keysEdit {
	e := keysEdit{from: m.From.Keys, to: m.To.Keys, time: m.To.KeysTime, unmakes: m.From.MadeSSH && !m.To.MadeSSH, backsUp: m.To.backsUpKeys}
	// When a user's creation is undone, restore the keys that its home already had. m.To lacks them, because it describes
	// a missing user. Journals written by older releases have these keys only in FoundKeys.
	if before := cmp.Or(m.From.KeysBefore, m.From.FoundKeys); m.Undo && !m.To.There && before != nil {
		e.to, e.time = before.Keys, before.Time
	}
	return e
}

// keysEdits returns a change's edits of authorized_keys: two if the user's home changes, otherwise one.
func keysEdits(m userChange) []keysEdit {
	move := m.To.Moved
	if m.Undo {
		move = m.From.Moved
	}
	switch {
	case move == nil:
		return []keysEdit{keysEditOf(m)}
	case m.Undo:
		return []keysEdit{
			{home: m.From.home(), from: m.From.Keys, to: move.Here, time: move.HereTime, unmakes: m.From.MadeSSH},
			{home: move.From, from: move.Left, to: move.Was, time: move.WasTime},
		}
	}
	return []keysEdit{
		{home: move.From, from: move.Was, to: move.Left, time: move.LeftTime, unmakes: move.Unmakes},
		{from: move.Here, to: m.To.Keys, time: m.To.KeysTime},
	}
}

// writeKeys applies a change to the authorized_keys in the user's old and new home.
func writeKeys(ctx context.Context, w *port.World, store port.Store, m userChange, now userState) error {
	for _, e := range keysEdits(m) {
		if e.from == nil && e.to == nil && !e.unmakes {
			continue
		}
		at := now
		if e.home != "" {
			var err error
			if at, err = withHome(w, now, e.home); err != nil {
				return err
			}
		}
		if !at.HomeExists {
			continue
		}
		if err := writeKeyFile(ctx, w, store, m.Step, at, e); err != nil {
			return err
		}
		w.Forget()
	}
	return nil
}
