package database

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"golem/internal/lists"
	"golem/internal/phrases"
	"golem/reconcilers/data/pending"
	"golem/reconcilers/host"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// createdMark is the SQL comment on a database that golem created. It identifies the database even without a journal record.
const createdMark = "Created by golem."

// A Database is the state of a database before or after a step. The journal stores it.
type Database struct {
	place
	Exists    bool   `json:"exists,omitempty"`
	Owner     string `json:"owner,omitempty"`
	Encoding  string `json:"encoding,omitempty"`
	Collation string `json:"collation,omitempty"`
	// Extensions lists only the extensions that the glyph declares or golem created, in the order of their creation.
	Extensions []string `json:"extensions,omitempty"`
	Limit      int      `json:"limit,omitempty"`
	Rights     []right  `json:"rights,omitempty"`
	// Purge, in a target state, allows the step to drop data.
	Purge bool `json:"purge,omitempty"`
	// Aside is the name that a purged database has until it is dropped; "" if the server cannot rename it.
	Aside string `json:"aside,omitempty"`
	// DropsLast is true if the final cleanup drops the purged database, instead of the step itself.
	DropsLast bool `json:"drops_last,omitempty"`
	// Backup, in a target state, is the hash of the dump that the step loads.
	Backup string `json:"backup,omitempty"`
	// Pending, in an observed state, is the item of a snapshot that waits to be restored into the database.
	Pending string `json:"pending,omitempty"`
	databaseBookkeeping

	marked bool // the database's comment is createdMark
	icu    bool // the database sorts text by ICU's rules
}

// databaseBookkeeping records golem's changes to a database, for their undo.
type databaseBookkeeping struct {
	Added     []string `json:"added,omitempty"`      // the extensions that golem created
	OldOwner  string   `json:"old_owner,omitempty"`  // the owner before golem set one
	OldRights []right  `json:"old_rights,omitempty"` // the rights that users had before golem made them the owner
}

// databases implements single.Resource.
type databases struct{ single.NoPreload }

type (
	databaseView   = single.View[Database]
	databaseTarget = single.Target[Database]
)

func (databases) Name(g *scrolls.Glyph) string { return databaseAt(g.Attrs).resource() }

// Look is never called. LookFor replaces it, because only the glyph identifies the server.
func (databases) Look(context.Context, *port.World, string) (Database, error) { return Database{}, nil }

// LookFor reads a database's state from the server's catalog. It connects to the database only to list extensions.
func (databases) LookFor(ctx context.Context, w *port.World, v databaseView) (Database, error) {
	lookAfresh(w, v.Request)
	s, p, err := serverFor(ctx, w, databaseAt(v.Glyph.Attrs), v.Left.place)
	now := Database{place: p}
	if len(v.Set) > 0 {
		now.Pending = pendingItem(ctx, w, p.At)
	}
	if s == nil {
		return now, err
	}
	db := s.database(p.At.Name)
	if db == nil {
		return now, nil
	}
	now.Exists, now.marked, now.Limit, now.Rights = true, db.Comment == createdMark, db.Limit, db.Rights
	now.Owner, now.Encoding, now.Collation, now.icu = db.Owner, db.Encoding, db.Collation, db.ICU
	extensions := databaseArgumentsOf(v.Glyph.Attrs).extensions
	if named := slices.Concat(v.Left.Added, lists.Without(extensions, v.Left.Added)); len(named) > 0 {
		inside, err := s.contentsOf(ctx, db.Name)
		if err != nil {
			return now, err
		}
		now.Extensions = among(named, inside.Extensions)
	}
	return now, nil
}

// Carry copies the list of golem's changes from left, the last applied state, into now, the state read from the server.
func (databases) Carry(now, left Database) Database {
	if now.Exists {
		now.databaseBookkeeping = left.databaseBookkeeping
	}
	return now
}

// Compared returns the fields that are compared to detect a change, such as the owner and the extensions.
func (databases) Compared(db Database) any {
	compared := []any{db.Unknown, db.Exists, db.Owner, lists.Union(db.Extensions)}
	if db.Pending != "" {
		return append(compared, db.Pending)
	}
	return compared
}

func (databases) Show(db Database) map[string]any {
	if !db.Exists {
		return nil
	}
	shown := map[string]any{"engine": db.At.Engine}
	for name, value := range map[string]string{"owner": db.Owner, "encoding": db.Encoding, "collation": db.Collation} {
		if value != "" {
			shown[name] = value
		}
	}
	if len(db.Extensions) > 0 {
		shown["extensions"] = slices.Clone(db.Extensions)
	}
	return shown
}

// The plan's reasons for a database without data.
const (
	createdEmpty   = "empty"
	recreatedEmpty = "it is gone; golem creates an empty one"
)

// Want plans the state of a declared database.
func (databases) Want(ctx context.Context, w *port.World, v databaseView) (databaseTarget, error) {
	a := v.Glyph.Attrs
	s, p, err := serverFor(ctx, w, databaseAt(a), v.Left.place)
	if err != nil {
		return databaseTarget{}, err
	}
	t := databaseTarget{Effect: port.EffectWrite, SawBeyond: true}
	if v.Now.Exists && s != nil {
		t.To, t.Reason, err = changedDatabase(ctx, s, v)
	} else {
		t.To, t.Reason = newDatabase(s, a)
	}
	t.To.keepOriginal(v)
	t.To.place = place{At: p.At, DataDir: p.DataDir, blocked: p.blocked}
	if s == nil {
		t = unknownTarget(t.To, p.At, v.First(), t.Reason)
	}
	if v.First() && v.Now.marked {
		t.Found, t.Marked = &Database{place: t.To.place}, true
	}
	if !v.Now.Exists && s != nil && DatabaseKind.Same(v.OnlyLayer(), v.Glyph) {
		t.Reason = recreatedEmpty
	}
	planFill(w, v.Now, &t)
	if err == nil {
		err = bringBack(w, v, &t)
	}
	if err == nil && s != nil {
		err = judgeExisting(ctx, w, s, v, &t)
	}
	if err == nil {
		t.Missing, err = checkOnServer(ctx, w, s, v, t.To)
	}
	return t, err
}

// newDatabase returns the database that a glyph creates, and describes it. s is nil if the server does not answer.
func newDatabase(s *server, a scrolls.Attrs) (Database, string) {
	args := databaseArgumentsOf(a)
	db := Database{
		Exists: true, Limit: -1, Owner: args.owner, Encoding: args.encoding, Collation: args.collation, Extensions: args.extensions,
	}
	db.Added = db.Extensions
	facts := slices.DeleteFunc([]string{db.Encoding, db.Collation}, func(fact string) bool { return fact == "" })
	if db.Owner != "" {
		facts = append([]string{"owner " + host.Quoted(db.Owner)}, facts...)
	}
	if len(db.Extensions) > 0 {
		facts = append(facts, "with "+phrases.AndList(db.Extensions))
	}
	if s != nil && databaseAt(a).Engine == postgresql {
		if db.Owner != "" {
			db.OldOwner = s.Admin
		}
		db.Owner = cmp.Or(db.Owner, s.Admin)
	}
	return db, cmp.Or(strings.Join(facts, ", "), createdEmpty)
}

// changedDatabase returns the planned state of an existing database, and describes the changes.
func changedDatabase(ctx context.Context, s *server, v databaseView) (Database, string, error) {
	args, now := databaseArgumentsOf(v.Glyph.Attrs), v.Now
	for _, setting := range [][3]string{{"encoding", args.encoding, now.Encoding}, {"collation", args.collation, now.Collation}} {
		attr, want, is := setting[0], setting[1], setting[2]
		if want != "" && !engines[now.At.Engine].sameSetting(want, is) {
			return now, "", attrError(attr, "Database cannot change in place",
				"the database has the %s %s, and golem never creates an existing database again. Write %s = %q, or declare a "+
					"database with another name and move the data there", attr, is, attr, is)
		}
	}
	return reshaped(ctx, s, now, args.owner, args.extensions)
}

// reshaped returns the database's state with the given owner and extensions, and describes the changes. An empty owner
// restores the owner from before golem. Other extensions that golem added are dropped, unless they are in use.
func reshaped(ctx context.Context, s *server, now Database, owner string, extensions []string) (Database, string, error) {
	to, facts := now, []string(nil)
	if owner == "" {
		to.OldOwner = ""
		if s.user(address{Name: now.OldOwner}) != nil {
			owner = now.OldOwner
		}
	} else if owner != now.Owner {
		to.OldOwner = cmp.Or(now.OldOwner, now.Owner)
	}
	if owner != "" && owner != now.Owner {
		to.handTo(owner)
		facts = append(facts, fmt.Sprintf("owner %s → %s", host.Quoted(now.Owner), host.Quoted(owner)))
	}
	if surplus := lists.Without(among(now.Added, now.Extensions), extensions); len(surplus) > 0 {
		inside, err := s.contentsOf(ctx, now.At.Name)
		if err != nil {
			return to, "", err
		}
		unused := inside.unused(surplus)
		if len(unused) > 0 {
			to.Extensions = lists.Without(to.Extensions, unused)
			facts = append(facts, "drops "+port.NounNames("extension", unused))
		}
		if used := lists.Without(surplus, unused); len(used) > 0 {
			facts = append(facts, "keeps "+port.NounNames("extension", used)+", in use")
		}
	}
	missing := lists.Without(extensions, to.Extensions)
	if len(missing) > 0 {
		facts = append(facts, "adds "+port.NounNames("extension", missing))
	}
	to.Added = slices.Concat(among(now.Added, to.Extensions), missing)
	to.Extensions = slices.Concat(to.Extensions, missing)
	return to, port.JoinReasons(facts...), nil
}

// handTo changes the planned owner. PostgreSQL merges a user's rights into its ownership, so handTo saves the new owner's
// rights, and restores the saved rights of the previous owner.
func (db *Database) handTo(owner string) {
	of := func(role string) func(right) bool { return func(r right) bool { return r.Role == role } }
	returns := slices.ContainsFunc(db.OldRights, of(db.Owner))
	had := db.Rights
	if returns {
		db.Rights = db.OldRights
	}
	if slices.ContainsFunc(had, of(owner)) {
		db.OldRights = db.Rights
	} else if returns {
		db.OldRights = nil
	}
	db.Owner = owner
}

// Enact creates, changes, drops or restores a database.
func (databases) Enact(ctx context.Context, w *port.World, store port.Store, c single.Change[Database]) error {
	if c.Undo && c.To.Exists && !c.From.Exists {
		return undrop(ctx, w, store, c)
	}
	if err := unfill(ctx, w, c); err != nil {
		return err
	}
	s, err := reconnect(ctx, w, c.To.At)
	if err != nil {
		return err
	}
	name := c.To.At.Name
	now := s.database(name)
	switch {
	case !c.To.Exists && now == nil:
		return nil
	case !c.To.Exists:
		return drop(ctx, w, store, s, c)
	case now == nil && c.From.Exists && c.Reverse:
		return nil // somebody dropped it
	case c.To.Backup != "":
		if err := loadPurged(ctx, w, s, c.To); err != nil {
			return err
		}
	case now == nil:
		if err := s.createDatabase(ctx, c.To); err != nil {
			return failed(err, "create the database %s", name)
		}
	case c.From.Owner != c.To.Owner && now.Owner != c.To.Owner:
		if err := s.setOwner(ctx, now, c.To); err != nil {
			return failed(err, "give the database %s to %s", name, c.To.Owner)
		}
	}
	if err := putExtensions(ctx, s, c); err != nil {
		return err
	}
	if c.From.Pending != "" {
		if err := pending.Fill(ctx, w, c.From.Pending); err != nil {
			return err
		}
	}
	return failed(s.cover(ctx, name), "apply the grants on %s", name)
}

// putExtensions drops and creates the extensions in which two states differ.
func putExtensions(ctx context.Context, s *server, c single.Change[Database]) error {
	database := c.To.At.Name
	if surplus := lists.Without(c.From.Extensions, c.To.Extensions); len(surplus) > 0 {
		inside, err := s.contentsOf(ctx, database)
		if err != nil {
			return err
		}
		unused := inside.unused(surplus)
		if used := lists.Without(surplus, unused); len(used) > 0 {
			c.Step.Stays = "the database keeps " + port.NounNames("extension", used) + ", in use"
		}
		for _, name := range slices.Backward(among(inside.Extensions, unused)) { // newest first
			if err := s.setExtension(ctx, database, name, false); err != nil {
				return failed(err, "drop the extension %s", name)
			}
		}
	}
	for _, name := range lists.Without(c.To.Extensions, c.From.Extensions) {
		if err := s.setExtension(ctx, database, name, true); err != nil {
			return failed(err, "create the extension %s", name)
		}
	}
	return nil
}
