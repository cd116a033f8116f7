package database

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"golem/internal/pattern"
)

// databaseProperties are the statements of a dump about the database itself, rewritten for the scratch database.
type databaseProperties struct {
	name          string // of the dumped database
	create, owner string
	// hasOtherOwner is true if the dumped database belonged to another role than owner.
	hasOtherOwner    bool
	grants, settings []string // grants also has the comment
	roles            []string // that the statements name
}

var (
	// databaseStatement's groups are the text before the database's name, the role of a setting, the name, and the text after it.
	databaseStatement = pattern.Of(`(?s)^((?:CREATE|ALTER|COMMENT ON|ALTER ROLE (` + sqlName + `) IN|(?:GRANT|REVOKE) [A-Z, ]+ ON) DATABASE )(` + sqlName + `)(.*)$`)
	namedRole         = pattern.Of(`^ (OWNER TO|TO|FROM) (` + sqlName + `)`)
	createsEncoding   = pattern.Of(` ENCODING = '([^']*)'`)
	createsLocale     = pattern.Of(` (?:LOCALE|LC_COLLATE|LC_CTYPE) = '([^']*)'`)
)

func propertiesOf(script, scratch string) databaseProperties {
	var p databaseProperties
	for _, statement := range statementsOf(script) {
		found := databaseStatement().FindStringSubmatch(statement)
		if found == nil {
			continue
		}
		statement = found[1] + scratch + found[4]
		role := found[2]
		if named := namedRole().FindStringSubmatch(found[4]); named != nil {
			role = named[2]
		}
		if role != "" && role != "PUBLIC" {
			p.roles = append(p.roles, unquoteName(role))
		}
		switch {
		case strings.HasPrefix(statement, "CREATE"):
			p.create, p.name = statement, unquoteName(found[3])
		case strings.HasPrefix(found[4], " OWNER TO "):
			p.owner = unquoteName(role)
		case strings.HasPrefix(statement, "ALTER"):
			p.settings = append(p.settings, statement)
		default:
			p.grants = append(p.grants, statement)
		}
	}
	return p
}

// properties returns the dump's properties, with the changes that a scroll may have made to the present database.
func (c *postgresClient) properties(ctx context.Context, l *loading, options ...string) (databaseProperties, error) {
	var dumped, current strings.Builder
	err := withFile(l.Dump, func(dump *os.File) error { // no dump has objects in pg_toast
		return c.runProgram(ctx, c.adminDatabase, dump, &dumped, "pg_restore", append(options, "--create", "--schema-only", "--schema=pg_toast", "--file=-")...)
	})
	if errors.As(err, new(*statementError)) {
		err = fmt.Errorf("%s is not a whole dump of pg_dump --format=custom: %w", l.describeDump(), err)
	}
	p, now := propertiesOf(dumped.String(), l.scratch), l.before.database(l.Name)
	if err != nil || now == nil {
		return p, err
	}
	if err := c.runProgram(ctx, l.Name, nil, &current, "pg_dump", "--create", "--schema-only", "--exclude-schema=*"); err != nil {
		return p, err
	}
	present, declared := propertiesOf(current.String(), l.scratch), databaseArgumentsOf(l.Declared)
	if l.Standalone {
		return present.withSettingsOf(p)
	}
	differs := func(want string, found []string) bool {
		return want != "" && (found == nil || !postgresEngine{}.sameSetting(want, found[1]))
	}
	if differs(declared.encoding, createsEncoding().FindStringSubmatch(p.create)) || differs(declared.collation, createsLocale().FindStringSubmatch(p.create)) {
		p.create = present.create
	}
	if declared.owner != "" || now.Owner != l.before.Admin {
		p.owner = now.Owner
	}
	p.grants = append(p.grants, present.grants...)
	if !l.HadData {
		p.settings = append(p.settings, present.settings...)
	}
	return p, nil
}

// withSettingsOf returns the properties for a standalone load: those of the present database, with the dump's settings.
func (p databaseProperties) withSettingsOf(dumped databaseProperties) (databaseProperties, error) {
	isSetting := func(statement string) bool { return setsParameter().MatchString(statement) }
	p.settings = slices.DeleteFunc(p.settings, isSetting)
	for _, statement := range dumped.settings {
		if isSetting(statement) {
			p.settings = append(p.settings, statement)
		}
	}
	p.hasOtherOwner = dumped.owner != p.owner
	if p.hasOtherOwner && dumped.name != p.name {
		return p, fmt.Errorf("this is a dump of %s, whose tables the user %s could not use. %s", dumped.name, p.owner, convertHint)
	}
	return p, nil
}

var setsParameter = pattern.Of(` DATABASE ` + scratchPrefix + `\w+ SET `)

const convertHint = "The README of the module postgresql shows how to convert the dump"

// refuseForeignTables fails if the scratch database has tables, and its owner can write to none.
func (c *postgresClient) refuseForeignTables(ctx context.Context, l *loading, owner string) error {
	canWrite := false
	err := c.query(ctx, l.scratch, `SELECT to_json(coalesce(bool_or(has_table_privilege(datdba, relid, 'INSERT')), true))
FROM pg_stat_user_tables, pg_database WHERE datname = current_database()`, &canWrite)
	if err == nil && !canWrite {
		return fmt.Errorf("the user %s could not use the tables of this dump. %s", owner, convertHint)
	}
	return err
}
