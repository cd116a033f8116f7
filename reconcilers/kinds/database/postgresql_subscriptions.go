package database

import (
	"context"
	"fmt"
)

// pg_restore creates the subscriptions of logical replication disabled, with the names of the original's slots.

const postgresSubscriptions = `pg_subscription WHERE subdbid = (SELECT oid FROM pg_database WHERE datname = current_database())`

// postgresDropSubscriptions first detaches each subscription from its slot, so that the publisher keeps that slot for the
// live database. The setting keeps the dump's event triggers from firing.
const postgresDropSubscriptions = `SET session_replication_role = replica;
SELECT format('ALTER SUBSCRIPTION %I SET (slot_name = NONE)', subname), format('DROP SUBSCRIPTION %I', subname)
FROM ` + postgresSubscriptions + ` \gexec
`

// relink only names the subscriptions: their slots are ahead of the restored rows, so enabling one would leave a gap.
func (c *postgresClient) relink(ctx context.Context, l *loading) (notes []string, stuck []Missing, err error) {
	var names []string
	err = c.query(ctx, l.Name, "SELECT coalesce(json_agg(subname ORDER BY subname), '[]') FROM "+postgresSubscriptions+" AND NOT subenabled", &names)
	if len(names) > 0 {
		notes = []string{fmt.Sprintf("A restore disables subscriptions, so %s gets no changes through %s. Set up the replication again.",
			printable(l.Name), named("subscription", names))}
	}
	return notes, nil, failed(err, "list the subscriptions")
}
