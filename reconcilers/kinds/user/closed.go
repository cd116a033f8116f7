package user

import (
	"context"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/reconcilers/system/passwd"
	"golem/reconcilers/undo/uses"
)

// closedDay is the expiry date in shadow(5) that disables an account: 1970-01-02. Programs disagree on the meaning of 0.
const closedDay = "1"

// A closedUser describes a user that golem created, could not remove, and disabled ("closed") instead. The journal
// keeps it, so that declaring the user again can enable the account.
type closedUser struct {
	// Found is the user's state before golem, Left its state after the last apply, and Open its state just before it
	// was disabled.
	Found userState `json:"found"`
	Left  userState `json:"left"`
	Open  userState `json:"open"`
	// Keys is the content of authorized_keys after golem disabled the user. Files are the key, crontab and linger files
	// that golem removed at that time.
	Keys  *string            `json:"keys,omitempty"`
	Files []replace.PathNode `json:"files,omitempty"`
}

// closeUser plans to disable a user that cannot be removed. The account expires, and loses its SSH keys, groups, crontab
// and systemd's linger setting. The plan's text lists these changes.
func closeUser(w *port.World, v userView, jobs []replace.PathNode) (userTarget, error) {
	keys, err := keyFiles(w, v)
	if err != nil {
		return userTarget{}, err
	}
	t := newTurn(w, v)
	if t.to.Shadow == "" {
		t.say("cannot expire without a line in %s", passwd.ShadowFile)
	} else {
		t.to.Shadow = passwd.WithField(t.to.Shadow, passwd.ShadowExpires, closedDay)
		t.say("the account expires")
	}
	t.leaveGroups(groupNames(t.to.In))
	if slices.ContainsFunc(keys, isKeysFile) {
		t.to.Keys, t.to.KeysTime = nil, 0
	} else {
		t.removeKeys(t.to.AddedKeys)
	}
	t.to.Revoked = slices.Concat(keys, jobs)
	t.to.Closed = &closedUser{Found: v.Found, Left: v.Left, Open: v.Now, Keys: t.to.Keys, Files: t.to.Revoked}
	return userTarget{To: t.to, Effect: port.EffectWrite, Verb: "close", Reason: strings.Join(t.said, ", ") + revokedText(t.to.Revoked)}, nil
}

// warnOfCronJobs warns about the system cron jobs that stop running when a user's account expires.
func warnOfCronJobs(w *port.World, m userChange) (warnings []port.Warning) {
	expires := (m.To.Closed != nil || m.To.mayStay) && m.From.Shadow != ""
	if w.Applying || !expires {
		return nil
	}
	for _, use := range uses.NamingUser(w, m.Resource, m.From.uid()) {
		if isSystemCrontab(use.File) {
			warnings = append(warnings, port.Warning{Message: fmt.Sprintf(
				"The job of %s in %s will stop: cron runs nothing for an expired account. Give the job another user, or keep this one.",
				m.Resource, use.Who)})
		}
	}
	return warnings
}

func isKeysFile(f replace.PathNode) bool { return path.Base(f.Path) == keysName }

// closedBefore returns the states that golem saved when it disabled a user, if the scroll now declares that user again.
// It returns nil if golem should not enable the account: somebody has enabled or recreated it by hand, or the glyph
// itself declares the expiry date 1970-01-02, which "golem adopt" writes for a disabled account.
func closedBefore(w *port.World, v userView) (*closedUser, error) {
	entry := w.Ledger[host.RecordKey(UserSort, v.Resource)]
	isDeclaredAgain := entry != nil && v.First() && len(v.Set) > 0
	if !isDeclaredAgain || !v.Now.There || expiryDays(userArgumentsOf(v.Glyph.Attrs).expires) == closedDay {
		return nil, nil
	}
	var closed closedUser
	if err := json.Unmarshal(entry.Body, &closed); err != nil {
		return nil, fmt.Errorf("read the journal's note on the closed user %s: %w", v.Resource, err)
	}
	if v.Now.uid() != closed.Open.uid() || (v.Now.Shadow != "" && v.Now.field("expires") != closedDay) {
		return nil, nil
	}
	return &closed, nil
}

// LookFor reads a user's state from the host. For a user that golem disabled, it adds the saved list of golem's changes.
func (u users) LookFor(ctx context.Context, w *port.World, v userView) (userState, error) {
	var err error
	if v.Now, err = u.Look(ctx, w, v.Resource); err != nil {
		return v.Now, err
	}
	if len(v.Set) == 0 && v.Left.There && !v.Now.There {
		return u.lookForRenamed(ctx, w, v)
	}
	closed, err := closedBefore(w, v)
	if closed != nil {
		v.Now.bookkeeping = closed.Open.bookkeeping
	}
	return v.Now, err
}

// withRecord returns v with the disabled user's saved states, as if golem had never stopped managing the user.
func (c *closedUser) withRecord(v userView) userView {
	v.Found, v.Left = c.Found, c.Left
	return v
}

// wantClosed plans the state of a disabled user that is declared again. The user then counts as created by golem again.
func (u users) wantClosed(w *port.World, v userView, closed *closedUser) (g userTarget, err error) {
	if v = closed.withRecord(v); port.Absent(v.Glyph.Attrs) {
		g, err = u.wantNoUser(w, v)
	} else {
		t := newTurn(w, v)
		if err = t.reopen(closed); err == nil {
			g, err = t.declared()
		}
	}
	g.Found = &closed.Found
	return g, err
}

// reopen plans to enable a user that golem had disabled. The user gets its groups and SSH keys back, except those that
// golem had added and the scroll no longer declares. The glyph's arguments are applied afterwards.
func (t *turn) reopen(closed *closedUser) error {
	t.say("golem closed it, and opens it again")
	if t.to.Shadow != "" {
		t.to.Shadow = passwd.WithField(t.to.Shadow, passwd.ShadowExpires, closed.Open.field("expires"))
	}
	groups := t.args().groups
	for _, m := range closed.Open.In {
		_, exists := t.w.Host.Names().Groups[m.Group]
		isWanted := slices.Contains(groups, m.Group) || !slices.Contains(t.to.Joined, m.Group)
		if exists && !t.to.in(m.Group) && isWanted {
			t.join(m)
			t.say("joins %s", m.Group)
		}
	}
	t.reopenKeys(closed)
	for _, f := range closed.Files {
		n, err := t.w.Look(f.Path)
		if err != nil {
			return err
		}
		if isKeysFile(f) && !sameKeys(t.to.Keys, closed.Open.Keys) {
			continue
		}
		if n.Type != host.Absent || t.w.Needed(f.Path) || !isDir(t.w, path.Dir(f.Path)) {
			continue
		}
		t.to.Restored = append(t.to.Restored, f)
		if !isKeysFile(f) {
			t.say("gets %s back", host.Quoted(f.Path))
		}
	}
	t.v.Now = t.to
	return nil
}

// reopenKeys restores the SSH keys of a user that golem had disabled. It does nothing if the user's home changes, or if
// another glyph declares the authorized_keys file.
func (t *turn) reopenKeys(closed *closedUser) {
	file, err := keysPath(t.w, t.to)
	getsOtherHome := slices.Contains(t.to.Set, "home")
	if args := t.args(); args.hasHome {
		getsOtherHome = args.home != t.to.home()
	}
	keepsHome := t.to.HomeExists && t.to.home() == closed.Open.home() && !getsOtherHome
	if err != nil || !keepsHome || t.w.Needed(file) {
		return // do not restore the keys; golem's backups still have them
	}
	said, madeSSH := t.said, t.to.MadeSSH
	t.to.Keys, t.to.KeysTime = mergeKeys(closed.Keys, closed.Open.Keys, t.to.Keys), 0
	t.removeUndeclaredKeys()
	t.said, t.to.MadeSSH = said, madeSSH
	if t.to.Keys != nil && !sameKeys(t.to.Keys, t.v.Now.Keys) {
		t.say("%s in %s again", phrases.Counted(len(keyLines(*t.to.Keys)), "key"), host.Quoted(file))
	}
}

// recordClosed sets or clears the journal entry that marks a user as disabled, and plans backups of the files that it loses.
func recordClosed(w *port.World, t *port.Turn, m userChange) {
	port.SetLedgerEntry(t, w, UserSort, m.Resource, m.To.Closed)
	for _, f := range m.To.Revoked {
		t.Displaces = append(t.Displaces, port.KeptNote(f.Path, f.Node, "the user "+m.Resource+" left the scroll"))
	}
}
