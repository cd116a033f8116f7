package database

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"golem/internal/pattern"
)

// A tocEntry is a line of pg_restore --list, like "3215; 1259 16400 INDEX public people_name shop".
// After the numbers come the object's type, its schema or "-", its name, and its owner, which may be empty.
type tocEntry string

var (
	tocLine     = pattern.Of(`(?m)^([0-9]+); [0-9]+ [0-9]+ (.*)$`)
	tocType     = pattern.Of(`^(?:[A-Z]+ )+`)
	tocName     = pattern.Of(`^(\S+) (.*) \S*$`)
	tocOfPgCron = pattern.Of(`^[A-Z ]+ (cron|- (EXTENSION )?"?pg_cron"?|- SCHEMA "?cron"?) `)
)

func parseTOC(list string) (entries []tocEntry) {
	for _, line := range tocLine().FindAllString(list, -1) {
		entries = append(entries, tocEntry(line))
	}
	return entries
}

func (e tocEntry) id() string {
	id, _, _ := strings.Cut(string(e), ";")
	return id
}

// text returns the entry without its numbers.
func (e tocEntry) text() string { return tocLine().ReplaceAllString(string(e), "$2") }

func (e tocEntry) isExtension(name string) bool {
	return strings.HasPrefix(e.text(), "EXTENSION - "+name+" ")
}

// dispensableTypes are the objects that may be missing after a load, for any cause. A type stands before the types that it starts with.
var dispensableTypes = []struct{ prefix, noun string }{
	{"INDEX ATTACH ", "partition's index"},
	{"INDEX ", "index"},
	{"CONSTRAINT ", "constraint"},
	{"CHECK CONSTRAINT ", "constraint"},
	{"FK CONSTRAINT ", "foreign key constraint"},
	{"MATERIALIZED VIEW DATA ", "refresh of the materialized view"},
	{"STATISTICS DATA ", "statistics of"},
	{"STATISTICS ", "statistics"},
	{"COMMENT ", "comment on"},
}

// describe names the entry's object, like "the index public.people_name", and reports whether it has one of the dispensableTypes.
func (e tocEntry) describe() (object string, isDispensable bool) {
	prefix := tocType().FindString(e.text())
	noun := strings.ToLower(strings.TrimSpace(prefix))
	for _, known := range dispensableTypes {
		if strings.HasPrefix(e.text(), known.prefix) {
			prefix, noun, isDispensable = known.prefix, known.noun, true
			break
		}
	}
	found := tocName().FindStringSubmatch(strings.TrimPrefix(e.text(), prefix))
	if found == nil {
		return e.text(), isDispensable
	}
	schema, name := found[1], found[2]
	table, constraint, hasTable := strings.Cut(name, " ")
	switch {
	case schema == "-" || prefix == "COMMENT ":
	case hasTable && strings.HasSuffix(prefix, "CONSTRAINT "):
		name = fmt.Sprintf("%s on %s.%s", constraint, schema, table)
	default:
		name = schema + "." + name
	}
	return "the " + noun + " " + name, isDispensable
}

// splitPgCron separates the entries of pg_cron, which exists only in the database that the server's settings name.
func splitPgCron(all []tocEntry) (others, ofPgCron []tocEntry) {
	hasPgCron := slices.ContainsFunc(all, func(e tocEntry) bool { return e.isExtension("pg_cron") })
	for _, e := range all {
		if hasPgCron && tocOfPgCron().MatchString(e.text()) {
			ofPgCron = append(ofPgCron, e)
		} else {
			others = append(others, e)
		}
	}
	return others, ofPgCron
}

// rowlessEntry matches the entries that hold no rows, and whose absence gives no role more rights.
var rowlessEntry = pattern.Of(`^(EXTENSION|VIEW|MATERIALIZED VIEW|FUNCTION|PROCEDURE|AGGREGATE|TRIGGER|ACL) `)

// unknownToServer matches the errors for an object that this server cannot have, or that needs such an object. An error
// about a role does not match: the object then exists, with the wrong owner or rights.
var unknownToServer = pattern.Of(`^((function|procedure|aggregate|operator|relation|column|type|schema|language|extension) .*(does not exist|is not available)|` +
	`required extension |could not (open extension control|access) file |could not find function |syntax error )`)

// A tocFailure is an entry that pg_restore could not load.
type tocFailure struct {
	Entry tocEntry `json:"entry"`
	Cause string   `json:"cause"`
}

// isDispensable reports whether a load may go on after the failure. Any other failure could lose rows, or open them to the
// wrong role. A table that needs a missing object fails by itself.
func (f tocFailure) isDispensable() bool {
	_, isAlways := f.Entry.describe()
	return isAlways || (rowlessEntry().MatchString(f.Entry.text()) && unknownToServer().MatchString(f.Cause))
}

// isOnMissingExtension reports whether the entry is the comment of an extension, whose own failure is reported.
func (f tocFailure) isOnMissingExtension() bool {
	return strings.HasPrefix(f.Entry.text(), "COMMENT - EXTENSION ") && unknownToServer().MatchString(f.Cause)
}

func (f tocFailure) missing() Missing {
	object, _ := f.Entry.describe()
	return Missing{Object: object, Cause: f.Cause}
}

var (
	restoreMessage = pattern.Of(`(?m)^pg_restore: (?:from TOC entry ([0-9]+);|error: (?:.*ERROR: +)?(.*))`)
	restoreWentOn  = pattern.Of(`errors ignored on restore: [0-9]+\s*$`)
)

// parseFailures reads the standard error of a failed pg_restore --verbose. It returns an error if pg_restore broke off, or
// if an error belongs to no entry.
func parseFailures(stderr string, entries []tocEntry) (failures []tocFailure, err error) {
	byID := map[string]tocEntry{}
	for _, e := range entries {
		byID[e.id()] = e
	}
	var current tocEntry
	last := "pg_restore broke off"
	for _, found := range restoreMessage().FindAllStringSubmatch(stderr, -1) {
		if id := found[1]; id != "" {
			current = byID[id]
			continue
		}
		last = found[2]
		if current == "" {
			return nil, errors.New(last)
		}
		if len(failures) == 0 || failures[len(failures)-1].Entry != current { // an entry's first error is the cause of its others
			failures = append(failures, tocFailure{current, last})
		}
	}
	if len(failures) == 0 || !restoreWentOn().MatchString(stderr) {
		return nil, errors.New(last)
	}
	return failures, nil
}
