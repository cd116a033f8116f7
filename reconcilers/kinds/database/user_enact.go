package database

import (
	"context"
	"maps"
	"slices"

	"golem/internal/lists"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
)

// Enact creates, changes or drops a user. It changes only the parts in which the two states differ.
func (users) Enact(ctx context.Context, w *port.World, _ port.Store, c single.Change[User]) error {
	at := c.To.At
	s, err := reconnect(ctx, w, at)
	if err != nil {
		return err
	}
	now := s.user(at)
	staysDropped := now == nil && c.From.Exists && c.Reverse // an undo does not recreate a user that somebody dropped
	if c.To.Exists && !staysDropped {
		if err := putLogin(ctx, s, now, c); err != nil {
			return failed(err, "set up the user %s", at.Name)
		}
		if now == nil {
			now = &userEntry{}
		}
	}
	if !c.To.Exists && now != nil {
		definitions, err := definitionsOf(ctx, s, now, slices.Collect(maps.Keys(c.From.Given)))
		if err != nil {
			return err
		}
		if len(definitions) > 0 { // dropOrClose will disable the user instead
			closed := c.From.closed(definitions)
			c.To.Grants, c.To.Roles = closed.Grants, closed.Roles
		}
	}
	if now != nil {
		if err := putRoles(ctx, s, now, c.From, c.To, c.Undo); err != nil {
			return err
		}
	}
	switch err := putGrants(ctx, s, now, c); {
	case err != nil || now == nil:
		return err
	case !c.To.Exists:
		return dropOrClose(ctx, w, c)
	case c.Reverse && c.To.Row != "":
		return failed(s.restoreRow(ctx, at, c.To.Row), "restore the user %s", at.Name)
	}
	return nil
}

// putLogin creates a user, or sets its credentials, whether it can log in, and whether it needs TLS.
func putLogin(ctx context.Context, s *server, now *userEntry, c single.Change[User]) error {
	to := c.To
	keepsLogin := c.From.Login == to.Login && c.From.Closed == to.Closed
	keepsTLS := c.From.TLS == to.TLS
	if now != nil && c.From.Exists {
		if keepsTLS {
			to.TLS = now.tls != ""
		}
		if slices.Equal(c.From.Methods, to.Methods) {
			if keepsLogin && keepsTLS {
				return nil
			}
			to.Methods = now.Methods
		}
		if keepsLogin {
			to.Login, to.Closed = now.Login, isClosed(now)
		}
	}
	return s.putUser(ctx, now, to)
}

// putGrants grants and revokes privileges to reach the user's planned state. The current entry is nil for a missing user.
func putGrants(ctx context.Context, s *server, now *userEntry, c single.Change[User]) error {
	at := c.To.At
	for _, database := range lists.Union(slices.Collect(maps.Keys(c.From.Grants)), slices.Collect(maps.Keys(c.To.Grants))) {
		was, is := c.From.Grants[database], c.To.Grants[database]
		if slices.Equal(was, is) && (!slices.Contains(c.From.Gaps, database) || slices.Contains(c.To.Gaps, database)) {
			continue
		}
		if now != nil {
			held := engines[at.Engine].held(now, database)
			if more := lists.Without(lists.Without(is, was), held); len(more) > 0 {
				if err := s.grant(ctx, at, database, more); err != nil {
					return failed(err, "grant rights on %s to %s", database, at.Name)
				}
			}
			if less := among(lists.Without(was, is), held); len(less) > 0 {
				if err := s.revoke(ctx, at, database, less); err != nil {
					return failed(err, "revoke rights on %s from %s", database, at.Name)
				}
			}
		}
		if err := s.cover(ctx, database); err != nil {
			return failed(err, "apply the grants on %s", database)
		}
	}
	return nil
}

// dropOrClose drops a user after putGrants has revoked its grants. It disables the user instead if a drop would lose anything.
func dropOrClose(ctx context.Context, w *port.World, c single.Change[User]) error {
	at := c.To.At
	s, err := reconnect(ctx, w, at)
	if err != nil || s.user(at) == nil {
		return err
	}
	u := s.user(at)
	holds, err := holdsOf(ctx, s, u, c.From)
	if err != nil {
		return err
	}
	if len(holds) > 0 {
		closed := c.From.closed(holds)
		closed.place, closed.Methods, closed.TLS = c.To.place, u.Methods, u.tls != "" && !c.From.AddedTLS
		c.Step.Stays = "the user " + closed.whyClosed()
		return failed(s.putUser(ctx, u, closed), "close the user %s", at.Name)
	}
	for _, h := range u.Holds { // only golem's own default privileges are left
		if err := s.cover(ctx, h.Database); err != nil {
			return failed(err, "apply the grants on %s", h.Database)
		}
	}
	return failed(s.dropUser(ctx, at), "drop the user %s", at.Name)
}
