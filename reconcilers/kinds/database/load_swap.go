package database

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golem/internal/lists"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// A Missing is an object of a dump that a load did not bring back as it was. No row is lost with it.
type Missing struct {
	Object string `json:"object"` // like "the index public.people_name"
	Cause  string `json:"cause"`
}

// DescribeMissing lists objects with their causes, like "the index a (cause); the index b (cause)".
func DescribeMissing(all []Missing) string {
	var texts []string
	for _, m := range all {
		texts = append(texts, printable(m.Object+" ("+host.ShortenLine(m.Cause)+")"))
	}
	return strings.Join(texts, "; ")
}

// Loaded is the outcome of a restore that has brought all rows back.
type Loaded struct {
	Missing []Missing
	// Saved is the file or directory that has the earlier data; "" if there was none, or if it is in Kept.
	Saved string
	// Kept is the database that has the earlier data, because that could not be dumped and dropped. KeptWhy says why.
	Kept, KeptWhy string
	// Notes are whole sentences about other effects of the restore.
	Notes []string
	// StoppedPgCron is true if the swap has ended pg_cron, which starts again only with the server.
	StoppedPgCron bool
}

// PgCronNote is the sentence for Loaded.StoppedPgCron.
const PgCronNote = "pg_cron runs no job until PostgreSQL restarts. Restart it: systemctl restart postgresql"

// DescribeEarlierData returns a sentence that says where the earlier data of a database is, or "" if there was none.
func (l Loaded) DescribeEarlierData(name string) string {
	switch {
	case l.Kept != "":
		return fmt.Sprintf("The earlier data of %s is in the database %s, which no backup has (%s).", host.Quoted(name), host.Quoted(l.Kept), l.KeptWhy)
	case l.Saved != "":
		return fmt.Sprintf("The earlier data of %s is in %s.", host.Quoted(name), l.Saved)
	}
	return ""
}

// An unchangedError is the failure of a swap that has left the present data in place.
type unchangedError struct{ error }

func (e unchangedError) Unwrap() error { return e.error }

// IsUnchanged reports whether the present data is certainly in place after an error of Swap.
func IsUnchanged(err error) bool { return errors.As(err, new(unchangedError)) }

// Swap puts the scratch database in the place of the present one, and moves the earlier data from the server to a file.
func (st *Staged) Swap(ctx context.Context) (Loaded, error) {
	if !st.isSwapped {
		unchanged, err := st.server.client.swap(ctx, st.load)
		if err != nil && unchanged {
			err = unchangedError{st.giveUp(ctx, err)}
		}
		if err != nil {
			return Loaded{}, inOneLine(err)
		}
	}
	loaded, err := st.finish(ctx)
	return loaded, inOneLine(err)
}

func (st *Staged) finish(ctx context.Context) (loaded Loaded, err error) {
	s, l := st.server, st.load
	if err := st.loadPostponed(ctx); err != nil {
		return loaded, err
	}
	if err := s.client.cover(ctx, l.Name); err != nil {
		return loaded, failed(err, "apply the grants")
	}
	notes, stuck, err := s.client.relink(context.WithoutCancel(ctx), l)
	if err != nil {
		return loaded, err
	}
	loaded.Missing, loaded.Notes = slices.Concat(l.Missing, stuck), append(l.definers.describe(l.Name), notes...)
	now, err := s.client.catalog(ctx)
	if err != nil {
		return loaded, err
	}
	switch {
	case len(stuck) > 0:
		loaded.Kept, loaded.KeptWhy = l.aside(), printable(stuck[0].Object)+" still refers to that database"
	case now.database(l.aside()) != nil:
		// An error only leaves that database on the server: damage to it may be the reason for the restore.
		if loaded.Saved, err = s.retireAside(ctx, l); err != nil {
			loaded.Saved, loaded.Kept, loaded.KeptWhy = "", l.aside(), inOneLine(err).Error()
		}
	case l.HadData:
		loaded.Saved = l.dir // an earlier attempt has saved it
	}
	var created []string
	for _, u := range now.Users {
		if l.Replace && u.Login && l.before.user(address{Name: u.Name, Host: u.Host}) == nil {
			created = append(created, u.Name)
		}
	}
	if len(created) > 0 { // somebody may have dropped them on purpose
		loaded.Notes = append(loaded.Notes, "The restore brought back "+port.NounNames("user", lists.Union(created))+".")
	}
	if c, isPostgres := s.client.(*postgresClient); isPostgres {
		loaded.StoppedPgCron, err = c.hasStoppedPgCron(context.WithoutCancel(ctx), l.Name)
		return loaded, err
	}
	return loaded, nil
}

// loadPostponed tries the postponed objects once. The rows are in place by now, so a failure only adds to the missing objects.
func (st *Staged) loadPostponed(ctx context.Context) error {
	s, l := st.server, st.load
	if len(l.Postponed)+len(l.Extensions) == 0 {
		return nil
	}
	var missing []Missing
	err := s.watchRoom(ctx, func(ctx context.Context) (err error) {
		missing, err = s.client.loadPostponed(ctx, l)
		return err
	})
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		for _, failure := range l.Postponed {
			missing = append(missing, tocFailure{failure.Entry, err.Error()}.missing())
		}
		for _, name := range l.Extensions {
			missing = append(missing, Missing{"the extension " + name, err.Error()})
		}
	}
	l.Missing, l.Postponed, l.Extensions = append(l.Missing, missing...), nil, nil
	return l.saveProgress()
}
