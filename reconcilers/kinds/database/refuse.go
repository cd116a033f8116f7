package database

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golem/internal/lists"
	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// This file detects, while planning, the changes that a server would reject. A result named missing is an error that an
// earlier step of the run may still fix.

// checkOnServer checks a database against its server, which is nil if it does not answer.
func checkOnServer(ctx context.Context, w *port.World, s *server, v databaseView, to Database) (missing, err error) {
	if missing, err = checkOwner(w, s, v, to); err != nil || s == nil {
		return missing, err
	}
	if s.FoldsNames && to.At.Name != strings.ToLower(to.At.Name) {
		return nil, attrError("name", "Name has capital letters",
			"this MariaDB has lower_case_table_names = 1, and would store another name. Write %q", strings.ToLower(to.At.Name))
	}
	var noLocale error
	if !v.Now.Exists {
		noLocale, err = checkSettings(ctx, w, s, to)
	} else if to.Owner != v.Now.Owner {
		err = checkOpen(ctx, w, s, to.At.Name)
	}
	if err != nil {
		return nil, err
	}
	noExtension, err := checkExtensions(ctx, w, s, v.Now, to)
	return cmp.Or(missing, noLocale, noExtension), err
}

func checkOwner(w *port.World, s *server, v databaseView, to Database) (missing, err error) {
	owner := databaseArgumentsOf(v.Glyph.Attrs).owner
	wasChecked := s == nil && !v.First()
	exists := s != nil && s.user(address{Name: owner}) != nil
	if owner == "" || wasChecked || exists {
		return nil, nil
	}
	user := declared(w, userKind, to.At.sibling(owner))
	switch {
	case user != nil && w.Before(v.Glyph.Key, user.Key):
		return nil, attrError("owner", "Owner is declared after its database", "%s is declared after this database. Move it before the database", user.Key)
	case s == nil, user != nil && slices.ContainsFunc(w.Glyphs, func(g *scrolls.Glyph) bool { return g.Key == user.Key }):
		return nil, nil
	}
	return attrError("owner", "Owner does not exist", "PostgreSQL has no user %q. Declare it as a database_user before this database", owner), nil
}

// checkSettings checks the encoding and the collation of a new database.
func checkSettings(ctx context.Context, w *port.World, s *server, db Database) (missing, err error) {
	same := engines[db.At.Engine].sameSetting
	if db.Encoding != "" && !slices.ContainsFunc(s.Encodings, func(name string) bool { return same(db.Encoding, name) }) {
		return nil, attrError("encoding", "Unknown encoding", "%s has no encoding %q. Most databases use %q", engineNames[db.At.Engine], db.Encoding,
			map[string]string{postgresql: "UTF8", mariadb: "utf8mb4"}[db.At.Engine])
	}
	locale := cmp.Or(db.Collation, s.Locale)
	_, charset, _ := strings.Cut(locale, ".")
	fitsUTF8 := db.Encoding == "" || same(db.Encoding, "UTF8") || same(db.Encoding, "SQL_ASCII")
	if same(charset, "UTF8") && !fitsUTF8 {
		return nil, attrError("encoding", "Encoding does not fit the collation",
			`the collation %s is only for UTF8. Write collation = "C", which fits every encoding`, locale)
	}
	if db.Collation == "" || w.Applying {
		return nil, nil
	}
	has, err := s.hasCollation(ctx, db.Encoding, db.Collation)
	switch {
	case has || err != nil:
		return nil, failed(err, "look for the collation %s", db.Collation)
	case db.At.Engine == postgresql:
		return attrError("collation", "Unknown collation",
			"this host has no locale %q. Check the name, or declare locale %[1]q {} before this database", db.Collation), nil
	}
	return nil, attrError("collation", "Unknown collation",
		"MariaDB has no collation %q for %s. SHOW COLLATION lists those that it has", db.Collation, cmp.Or(db.Encoding, "any encoding"))
}

// checkExtensions checks that the server has each new extension, and that its dependencies exist or are listed before it.
func checkExtensions(ctx context.Context, w *port.World, s *server, now, to Database) (missing, err error) {
	added := lists.Without(to.Extensions, now.Extensions)
	if lacking := lists.Without(added, s.Available); len(lacking) > 0 {
		return attrError("extensions", "Extension is not installed",
			"PostgreSQL does not have %s. Declare its package before this database", port.NounNames("extension", lacking)), nil
	}
	if len(added) == 0 || w.Applying {
		return nil, nil
	}
	present := []string{"plpgsql"}
	if s.database(to.At.Name) != nil {
		inside, err := s.contentsOf(ctx, to.At.Name)
		if err != nil {
			return nil, err
		}
		present = inside.Extensions
	}
	requires, err := s.requirements(ctx)
	if err != nil {
		return nil, failed(err, "read the extensions of PostgreSQL")
	}
	for i, name := range added {
		if first := lists.Without(requires[name], slices.Concat(present, added[:i])); len(first) > 0 {
			return attrError("extensions", "Extension requires another extension", "%q requires %s. List that before it", name, port.NounNames("extension", first)), nil
		}
	}
	return nil, nil
}

// checkOpen fails if golem cannot connect to a database. Changing grants needs a connection, and so does the undo.
func checkOpen(ctx context.Context, w *port.World, s *server, database string) (err error) {
	if !w.Applying && s.database(database) != nil {
		_, err = s.contentsOf(ctx, database)
	}
	return err
}

// checkUserChange returns an error, or sets to.blocked, if the server would reject the change of a user.
func checkUserChange(ctx context.Context, w *port.World, s *server, now User, to *User) error {
	sendsHash := !slices.Equal(now.Methods, to.Methods) && slices.ContainsFunc(to.Methods, method.hasHash)
	if s.Validates && to.blocked == nil && sendsHash {
		to.blocked = &serverError{
			denied, "MariaDB validates passwords and takes no hashes, but golem sends only a hash",
			"set strict_password_validation = OFF under [mysqld], and restart the server",
		}
	}
	for _, database := range lists.Union(slices.Collect(maps.Keys(now.Grants)), slices.Collect(maps.Keys(to.Grants))) {
		if to.At.Engine != postgresql || slices.Equal(now.Grants[database], to.Grants[database]) {
			continue
		}
		if err := checkOpen(ctx, w, s, database); err != nil {
			return err
		}
	}
	return nil
}

// expiryWarnings warns if a user's declared password has expired. In MariaDB, setting a new password clears the expiry.
func expiryWarnings(u *userEntry, to User) []port.Warning {
	if u == nil || !u.Expired {
		return nil
	}
	if to.At.Engine == mariadb && !slices.Equal(u.Methods, to.Methods) {
		return nil
	}
	cure := fmt.Sprintf("run ALTER ROLE %s VALID UNTIL 'infinity'", quoteName(u.Name))
	if to.At.Engine == mariadb {
		cure = "change the password"
	}
	message := "The password has expired, and golem changes no expiry. To let the user log in, " + cure + "."
	return []port.Warning{{Argument: "password", Message: message, Standing: true}}
}

// localeWarnings warns if the run removes the locale of a database that stays. PostgreSQL could then not open the database.
func localeWarnings(w *port.World, db Database) []port.Warning {
	const localeSort = "locale"
	for _, r := range w.RecordsOf(localeSort) {
		isNeeded := db.At.Engine == postgresql && engines[postgresql].sameSetting(r.Resource, db.Collation)
		isFromGolem := len(r.Layers) > 0 && r.Layers[0].Changed
		if isNeeded && isFromGolem && w.Declares(localeSort, r.Resource) == nil {
			return []port.Warning{{Argument: "collation", Message: fmt.Sprintf(
				"The database stays, but PostgreSQL cannot open it without %s, which golem removes. To read it, keep that glyph, or declare it again.", r.Layers[0].Key)}}
		}
	}
	return nil
}

// judgeExisting refuses a collation that an existing database ignores, and warns if its new owner cannot read the tables.
func judgeExisting(ctx context.Context, w *port.World, s *server, v databaseView, t *databaseTarget) error {
	if !v.Now.Exists || s.database(v.Now.At.Name) == nil {
		return nil
	}
	args := databaseArgumentsOf(v.Glyph.Attrs)
	if v.Now.icu && args.collation != "" {
		t.Harms = append(t.Harms, port.Harm{
			Argument: "collation", What: "the database orders text by ICU's rules, and not by this collation; only a new database can have it",
			Cures: []string{"collation = null"},
		})
	}
	owner := args.owner
	if owner == "" || owner == v.Now.Owner {
		return nil
	}
	if user := declared(w, userKind, t.To.At.sibling(owner)); user != nil && userArgumentsOf(user.Attrs).grants[t.To.At.Name] != "" {
		return nil
	}
	inside, err := s.contentsOf(ctx, t.To.At.Name)
	if err != nil {
		return err
	}
	if others := lists.Without(inside.Owners, []string{owner}); len(others) > 0 {
		t.Warnings = append(t.Warnings, port.Warning{Argument: "owner", Message: fmt.Sprintf(
			"The tables stay with %s, so %s cannot read them without a grant. Write grants = { %q = \"all\" } in its database_user.",
			phrases.AndList(others), host.Quoted(owner), t.To.At.Name)})
	}
	return nil
}
