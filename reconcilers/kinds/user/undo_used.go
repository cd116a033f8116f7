package user

import (
	"context"
	"fmt"
	"slices"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/passwd"
	"golem/reconcilers/undo/uses"
	"golem/state"
)

// This file decides whether an undo may remove an account that golem just created. The account stays if it owns files,
// because the next account with that uid or gid would own them. A user also stays if it has running processes, because
// userdel would fail, and the user would keep its group memberships.

// closeIfUsed runs while a user's creation is undone. If the user has gained files or processes, it disables the account,
// and returns true. By then golem has removed the home, unless somebody else added files there.
func (u users) closeIfUsed(ctx context.Context, w *port.World, store port.Store, m userChange) (bool, error) {
	if !m.Undo || m.To.AbsentUntil == 0 {
		return false, nil
	}
	w.Forget()
	now, err := u.Look(ctx, w, m.Resource)
	if err != nil {
		return false, err
	}
	id := passwd.ID{Number: now.uid()}
	running, err := lastingProcesses(ctx, w, id)
	if err != nil {
		return false, err
	}
	use := usersIn(slices.Concat(running, uses.GainedBy(w, m.Resource, id, m.To.AbsentUntil)))
	if len(use) == 0 && now.OwnGroup != "" && m.To.OwnGroup == "" {
		use, err = gainedByGroup(w, now.OwnGroup, m.To.AbsentUntil, m.Resource)
	}
	if err != nil || len(use) == 0 {
		return false, err
	}
	if err := u.closeNew(ctx, w, store, m, now); err != nil {
		return false, fmt.Errorf("close the user %s: %w", m.Resource, err)
	}
	m.Step.Stays = "the user is in use and stays, closed: " + firstFew(use)
	return true, nil
}

// lastingProcesses returns the processes of a user that do not end within three seconds. A short process, like a
// systemctl --user that a killed golem had started, is no reason to keep an account.
func lastingProcesses(ctx context.Context, w *port.World, id passwd.ID) ([]uses.Use, error) {
	const grace, pause = 3 * time.Second, 100 * time.Millisecond
	running := uses.RunningAs(w, id)
	for waited := time.Duration(0); len(running) > 0 && waited < grace; waited += pause {
		if err := w.Host.Wait(ctx, pause); err != nil {
			return nil, err
		}
		w.Forget()
		running = uses.RunningAs(w, id)
	}
	return running, nil
}

// closeNew expires a user and removes its keys and groups. It adds a journal entry, so that a later run can enable the user.
func (u users) closeNew(ctx context.Context, w *port.World, store port.Store, m userChange, now userState) error {
	if now.HomeExists {
		if err := writeKeyFile(ctx, w, store, m.Step, now, keysEditOf(m)); err != nil {
			return err
		}
	}
	w.Forget()
	open, err := u.Look(ctx, w, m.Resource)
	if err != nil {
		return err
	}
	open.bookkeeping = m.From.bookkeeping
	open.AddedKeys, open.ReplacedKeys, open.MadeSSH = nil, nil, false
	closed := now
	closed.In = m.To.In
	if now.Shadow != "" {
		closed.Shadow = passwd.WithField(now.Shadow, passwd.ShadowExpires, closedDay)
		open.Shadow = passwd.WithField(now.Shadow, passwd.ShadowExpires, m.From.field("expires")) // not the host's date, which an interrupted undo may have changed
	}
	if err := editFiles(ctx, w, store, m.Step, func(a passwd.Lines) { mergeUser(a, m.Resource, now, closed) }); err != nil {
		return err
	}
	note := closedUser{Found: m.To, Left: open, Open: open, Keys: open.Keys}
	note.Found.AbsentUntil = 0
	entry := &state.Entry{Sort: UserSort, Resource: m.Resource, Body: host.Encode(note)}
	m.Step.Ledger = append(m.Step.Ledger, state.LedgerChange{Sort: UserSort, Resource: m.Resource, Before: entry}) // an undo journals the field Before
	return nil
}

// keepGroupIfUsed reports whether an undo must keep a new group, and records the reason in the step.
func keepGroupIfUsed(w *port.World, m groupChange, now groupState) (bool, error) {
	if !m.Undo || m.To.AbsentUntil == 0 {
		return false, nil
	}
	use, err := gainedByGroup(w, now.Line, m.To.AbsentUntil, "")
	if len(use) > 0 {
		m.Step.Stays = "the group is in use and stays: " + firstFew(use)
	}
	return len(use) > 0, err
}

// gainedByGroup lists the users that have a group as their primary group, and the files that got its gid since the given
// time. The group is given as its line in group(5). The user named by leaver is ignored, because it is being removed too.
func gainedByGroup(w *port.World, line string, since int64, leaver string) ([]string, error) {
	all, err := passwd.Read(w)
	if err != nil {
		return nil, err
	}
	id := passwd.ID{Group: true, Number: passwd.Number(line, passwd.GroupGID)}
	return slices.Concat(usesAsPrimary(w, all, id.Number, leaver), usersIn(uses.GainedBy(w, passwd.Field(line, 0), id, since))), nil
}
