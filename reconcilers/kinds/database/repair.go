package database

import (
	"cmp"

	"golem/internal/lists"
)

// This file keeps a repair from changing what an undo restores. A change records the current state as the original.
// After a change by hand, the original must come from the state that golem left instead.

// keepOriginal corrects the undo data of a database's planned state, if the glyph was applied before.
func (db *Database) keepOriginal(v databaseView) {
	if v.Old == nil || !v.Left.Exists || v.Left.Unknown {
		return
	}
	db.Added = lists.Without(db.Added, lists.Without(v.Left.Extensions, v.Left.Added))
	if db.OldOwner != "" && databaseArgumentsOf(v.Old.Attrs).owner != "" {
		db.OldOwner = cmp.Or(v.Left.OldOwner, v.Left.Owner)
	}
}

// keepOriginal corrects the undo data of an existing user's planned state, if the glyph was applied before.
func (u *User) keepOriginal(v userView) {
	left := v.Left
	wasApplied := v.Old != nil && left.Exists && !left.Unknown
	if !wasApplied || !v.Now.Exists || v.Now.Closed {
		return
	}
	old := userArgumentsOf(v.Old.Attrs)
	u.Opened = left.Opened
	if old.hasPassword && u.Old != nil && left.Old == nil {
		u.Old = &left.credentials
	}
	if old.requireTLS && left.TLS && !left.AddedTLS {
		u.AddedTLS = false
	}
	u.Joined = lists.Union(lists.Without(u.Joined, lists.Without(left.Roles, left.Joined)))
	for database := range old.grants {
		put(u.Given, database, lists.Without(u.Given[database], lists.Without(left.Grants[database], left.Given[database])))
	}
}
