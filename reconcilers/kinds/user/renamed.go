package user

import (
	"context"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/passwd"
)

// lookForRenamed finds a user that somebody renamed with usermod -l. The uid alone proves nothing, because useradd reuses
// the uids of deleted users. So the user must also have the old group or the old home.
func (u users) lookForRenamed(ctx context.Context, w *port.World, v userView) (userState, error) {
	all, err := passwd.Read(w)
	name := all.NameOf(passwd.PasswdFile, v.Left.uid())
	isManaged := w.Declares(UserSort, name) != nil || w.Record(UserSort, name) != nil
	if err != nil || name == "" || isManaged {
		return v.Now, err
	}
	other, err := u.Look(ctx, w, name)
	hasOldHome := other.HomeExists && other.home() == v.Left.home()
	if err != nil || (other.Group != v.Resource && !hasOldHome) {
		return v.Now, err
	}
	other.Renamed = name
	return other, nil
}

// undeclareRenamed plans to keep a renamed user, and to undo only golem's changes to its groups and keys.
func undeclareRenamed(w *port.World, v userView) userTarget {
	t := newTurn(w, v)
	t.say("it is now called %s, and stays", host.Quoted(v.Now.Renamed))
	t.leaveGroups(v.Left.Joined)
	t.rejoin(v.Left.Left)
	t.removeKeys(t.to.AddedKeys)
	return userTarget{To: t.to, Effect: port.EffectRestore, Reason: strings.Join(t.said, "; ")}
}
