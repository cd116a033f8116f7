package database

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"

	"golem/internal/lists"
	"golem/internal/pattern"
)

// A view, trigger, routine or event runs with the rights of its definer. A dump from another host or database names
// definers that have no rights here.

// A definerChange gives the objects of some accounts to another one. Accounts are quoted as in a dump. The zero value changes nothing.
type definerChange struct {
	from []string
	to   string
}

// definerClause matches a line of mariadb-dump up to a definer, which is its group.
var definerClause = pattern.Of(`^(?:/\*!|CREATE ).*?DEFINER=(` + mariaName + "@" + mariaName + ")")

// mapDefiners returns the SQL of a dump's objects, with each definer replaced by the result of replace.
func mapDefiners(objects string, replace func(definer string) string) string {
	var result bytes.Buffer
	_ = eachMariaLine(strings.NewReader(objects), func(line mariaLine) error { // a string gives no error
		text := line.text
		if at := definerClause().FindSubmatchIndex(line.code); at != nil && line.startsLine {
			text = slices.Concat(text[:at[2]], []byte(replace(string(text[at[2]:at[3]]))), text[at[3]:])
		}
		result.Write(text)
		return nil
	})
	return result.String()
}

// mariaDefiners selects the accounts that may have rights on a database, and the user of the database's name.
const mariaDefiners = "SELECT JSON_ARRAY(role, CONCAT('`', REPLACE(User, '`', '``'), '`@`', Host, '`')) FROM (\n" +
	`SELECT 'known' role, User, Host FROM mysql.user WHERE Select_priv = 'Y'
UNION SELECT 'known', User, Host FROM mysql.db WHERE %s LIKE Db
UNION SELECT 'known', User, Host FROM mysql.tables_priv WHERE Db = %[1]s
UNION SELECT 'known', User, Host FROM mysql.roles_mapping
UNION SELECT 'owner', User, Host FROM mysql.db WHERE User = %[1]s AND %[1]s LIKE Db) accounts`

// findDefiners returns the change that lets the objects of a dump work in a database.
func (c *mariaClient) findDefiners(ctx context.Context, database, objects string) (change definerChange, err error) {
	accounts, err := c.queryGroups(ctx, fmt.Sprintf(mariaDefiners, quoteMariaText(database)))
	if err != nil {
		return change, err
	}
	mapDefiners(objects, func(definer string) string {
		change.from = append(change.from, definer)
		return definer
	})
	change.from = lists.Without(lists.Union(change.from), accounts["known"])
	switch {
	case len(change.from) == 0:
	case len(accounts["owner"]) == 0:
		return change, fmt.Errorf("the dump needs the user %s, who has no rights on %s", change.from[0], database)
	default:
		change.to = accounts["owner"][0]
	}
	return change, nil
}

func (d definerChange) replaceIn(objects string) string {
	return mapDefiners(objects, func(definer string) string {
		if slices.Contains(d.from, definer) {
			return d.to
		}
		return definer
	})
}

func (d definerChange) describe(database string) (sentences []string) {
	for _, definer := range d.from {
		sentences = append(sentences, printable(fmt.Sprintf("%s has no rights on %s, so %s becomes the definer of its objects.", definer, database, d.to)))
	}
	return sentences
}
