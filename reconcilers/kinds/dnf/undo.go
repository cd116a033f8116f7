package dnf

import (
	"context"
	"maps"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/port/readback"
	"golem/reconcilers/system/libdnf"
	"golem/state"
)

// An undoer plans the inverse of one step's transaction, for the packages as they are now.
type undoer struct {
	ctx  context.Context
	w    *port.World
	done *transaction
	now  database
	// stays says for a name why it does not get its earlier state.
	stays map[string]string
}

// Undo implements port.Reconciler. It needs no repository.
func (Reconciler) Undo(ctx context.Context, w *port.World, store port.Store, s *state.Step) error {
	done, err := transactionOf(s)
	if err != nil || done.isEmpty() {
		return err
	}
	w.Forget()
	defer w.Forget()
	v, err := look(ctx, w)
	if err != nil {
		return err
	}
	u := &undoer{ctx, w, done, v.installed, map[string]string{}}
	tx, err := u.plan()
	if err != nil {
		return err
	}
	if err := u.importKeys(); err != nil {
		return err
	}
	reply, err := tx.execute(ctx, w, port.KeeperFor(store, s))
	if err != nil {
		return err
	}
	var stays []string
	for _, name := range slices.Sorted(maps.Keys(u.stays)) {
		stays = append(stays, "the package "+name+" is not as before: "+u.stays[name])
	}
	s.NotRestored = len(stays) > 0
	s.Stays = strings.Join(append(stays, slices.Compact(reply.Errors)...), "; ")
	return nil
}

func (u *undoer) plan() (*transaction, error) {
	ws := newWishes(u.now)
	for _, c := range u.done.Changes {
		before, now := c.From.Packages, u.now.packages[c.Name]
		lost := before.without(now).where(func(p libdnf.Package) bool { return p.Blob == "" })
		switch foreign := now.without(before).without(c.To); {
		case len(foreign) > 0 && len(before) > 0:
			u.stays[c.Name] = "somebody has installed version " + foreign.text() + " since"
		case len(lost) > 0 && len(c.leaving()) == 0: // somebody has removed a package that the step only marked
		case len(lost) > 0:
			u.stays[c.Name] = "no repository had version " + lost.text() + ", so golem has no copy of it"
		default:
			ws.to[c.Name] = before
		}
	}
	var relations libdnf.Reply
	if request, asks := ws.request(); asks {
		var err error
		if relations, err = libdnf.Call(u.ctx, u.w, request, "asking dnf"); err != nil {
			return nil, err
		}
		ws.settle(relations, func(libdnf.Package, string) bool { return false })
	}
	for name, why := range ws.obstacles {
		u.stays[name] = why.text
	}
	tx := &transaction{isUndo: true, Enables: u.done.Resets}
	for _, c := range u.done.Changes {
		if to, isWished := ws.to[c.Name]; isWished {
			back := &change{Name: c.Name, From: snapshot{Packages: u.now.packages[c.Name]}, To: to, restores: &c.From}
			back.takeContents(relations.Contents)
			tx.Changes = append(tx.Changes, back)
		}
	}
	if len(u.stays) == 0 {
		tx.Drops, tx.Resets = u.done.Imports, u.done.Enables
	}
	return tx, u.findDamaged(tx)
}

// findDamaged makes tx install those packages again that rpm still lists, but whose files it had begun to replace or delete.
func (u *undoer) findDamaged(tx *transaction) error {
	suspects := &transaction{isUndo: true}
	for _, c := range tx.Changes {
		listed := u.done.changeOf(c.Name).leaving().where(func(p libdnf.Package) bool { return p.Blob != "" && c.From.Packages.has(p) })
		if len(listed) > 0 && len(c.leaving()) > 0 {
			c.again = listed // the other version takes the shared files along
		} else if len(listed) > 0 {
			suspects.Changes = append(suspects.Changes, &change{Name: c.Name, From: c.From, To: c.To, restores: c.restores, again: listed})
		}
	}
	surveys, err := surveyAll(u.ctx, u.w, suspects)
	for _, s := range surveys {
		isNewDamage := func(f file) bool { saved, _ := s.saved(f.Path); return f.isDamaged && !f.Node.SameContent(saved) }
		if slices.ContainsFunc(s.sorted(), isNewDamage) {
			tx.changeOf(s.Name).again = s.again
		}
	}
	return err
}

// importKeys brings back the keys that the step has removed.
func (u *undoer) importKeys() error {
	for _, k := range u.done.Drops {
		if u.now.keys[k.ID] {
			continue
		}
		c := host.Command{Argv: []string{"rpm", "--import", "-"}, Stdin: []byte(k.Armor), Timeout: u.w.Timeout, Changes: true}
		if _, err := u.w.Host.Do(u.ctx, c); err != nil {
			return err
		}
	}
	return nil
}

// Stays is a part of the port.ResourceType.
func (Reconciler) Stays(s *state.Step, _ bool) string { return s.Stays }

// Foresee implements port.Reconciler.
func (Reconciler) Foresee(ctx context.Context, w *port.World, s *state.Step) error {
	tx, err := transactionOf(s)
	if err != nil || tx.isEmpty() || !w.Host.Booted {
		return err
	}
	v, err := look(ctx, w)
	if err != nil {
		return err
	}
	v.predicted = v.predicted.clone()
	for _, c := range tx.Changes {
		now := v.predicted.packages[c.Name]
		if !slices.ContainsFunc(c.From.Packages.without(now), func(p libdnf.Package) bool { return p.Blob == "" }) {
			v.predicted.set(c.Name, c.From.Packages)
		}
	}
	for _, k := range tx.Imports {
		delete(v.predicted.keys, k.ID)
	}
	return nil
}

// ReadBack implements port.Reconciler.
func (Reconciler) ReadBack(ctx context.Context, w *port.World, r *port.Reading) error {
	tx, err := transactionOf(r.Step)
	if err != nil || len(tx.results()) == 0 {
		return err
	}
	v, err := look(ctx, w)
	if err != nil {
		return err
	}
	for _, c := range tx.Changes {
		from, to := port.Sides(r, c.From.Packages, c.To)
		switch now := v.installed.packages[c.Name]; {
		case now.same(to) || !now.same(from):
		case len(now) == 0:
			r.Add("the package "+c.Name, readback.StillMissing)
		default:
			r.Add("the package "+c.Name, "is still installed, in version "+now.text())
		}
	}
	return nil
}
