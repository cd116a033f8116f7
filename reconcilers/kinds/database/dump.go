package database

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"time"
	"unicode"

	"golem/internal/lists"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/room"
)

// Both servers dump the rows of one snapshot, but that snapshot does not cover a table that is truncated, rewritten or renamed before
// the dump has locked it. Such a table looks empty. So golem detects these changes, and dumps again (docs/design/databases.md).

// A Dump is a request to dump one database.
type Dump struct {
	Name string
	// Compress selects pg_dump's own compression, or gzip. Without it, restic stores unchanged rows only once.
	Compress bool
	// Accepted lists the tables that are known to change. They cause only a few attempts.
	Accepted []string
}

// Dumped says what a finished dump cannot promise.
type Dumped struct {
	// Changed lists the tables that were truncated, rewritten or renamed during the last attempt. Their rows may be missing.
	Changed []string
	// Warnings complete the sentence "The dump of shop", and end with the next step.
	Warnings []string
}

// Describe returns the sentences about the dump of an item. The fault is "" unless a changed table is not accepted.
func (d Dumped) Describe(item string, accepted []string) (fault string, warnings []string) {
	const changed = "The dump of %s may lack the rows of %s, because of a TRUNCATE, a rewrite or a rename during the dump."
	if tables := lists.Without(d.Changed, accepted); len(tables) > 0 {
		fault = fmt.Sprintf(changed, item, named("table", tables))
	}
	if tables := among(d.Changed, accepted); len(tables) > 0 {
		warnings = append(warnings, fmt.Sprintf(changed, item, named("table", tables)))
	}
	for _, warning := range d.Warnings {
		warnings = append(warnings, "The dump of "+item+" "+warning)
	}
	return fault, warnings
}

// A dumpClient is the part of a client that dumps a database that is in use. The dump loads into a database of any name.
type dumpClient interface {
	// attemptDump returns the tables that changed under the dump, also with an error. If such a change has ended the attempt,
	// the error is a changeError.
	attemptDump(ctx context.Context, attempt dumpAttempt, to io.Writer) (changed []string, err error)
	backUpRoles(ctx context.Context, to io.Writer) error
}

// A dumpAttempt is one run of the server's dump program.
type dumpAttempt struct {
	database   string
	compress   bool
	excused    []string // tables that changed in earlier attempts, and must not end this one
	isUnlocked bool     // the tables without transactions are not locked, since that has failed too often
	isLast     bool     // no changed table is a reason for another attempt
}

// tolerates reports whether the attempt counts although some tables have changed.
func (a dumpAttempt) tolerates(changed []string) bool {
	return a.isLast || len(lists.Without(changed, a.excused)) == 0
}

// A changeError means that a change of a table has ended an attempt.
type changeError struct{ error }

func (e changeError) Unwrap() error { return e.error }

// The numbers of the attempts at which the dumper excuses accepted tables, excuses all tables, and gives up.
const (
	acceptingAttempt = 3
	lastAttempt      = 10
	maxAttempts      = 15
)

// maxLostLocks is the number of attempts that may fail to lock the tables without transactions. Each holds up their writers.
const maxLostLocks = 3

// maxPause limits the pause between two attempts. The pause is random, so that the attempts do not keep step with a writer.
const maxPause = time.Second

// A dumper repeats a dump until no table changes under it.
type dumper struct {
	Dump
	client dumpClient
	host   *host.Host
	to     *os.File

	lostLocks int
}

// Dump writes a database to an empty file, in pg_dump's custom format, or as the SQL of mariadb-dump. Applications can write
// meanwhile. Dump stops before the disk is full; the caller then deletes the file.
func (s Server) Dump(ctx context.Context, request Dump, to *os.File) (dumped Dumped, err error) {
	if s.Err != nil {
		return dumped, s.Err
	}
	d := &dumper{Dump: request, client: s.client, host: s.w.Host, to: to}
	dir := filepath.Dir(to.Name())
	err = room.MarginFor(dir).Watch(ctx, dir, func(ctx context.Context) (err error) {
		dumped.Changed, err = d.run(ctx)
		return err
	})
	if d.lostLocks >= maxLostLocks {
		dumped.Warnings = []string{"may have its MyISAM and Aria tables from another moment than the others, since other clients kept golem " +
			"from locking them. Change their engine: ALTER TABLE … ENGINE=InnoDB"}
	}
	return dumped, inOneLine(failed(err, "dump the database %s", request.Name))
}

// run returns the tables that changed during the attempt whose dump is in the file.
func (d *dumper) run(ctx context.Context) ([]string, error) {
	var seen []string
	for number := 1; ; number++ {
		attempt := dumpAttempt{database: d.Name, compress: d.Compress, isLast: number >= lastAttempt, isUnlocked: d.lostLocks >= maxLostLocks}
		if attempt.isLast {
			attempt.excused = seen
		} else if number >= acceptingAttempt {
			attempt.excused = among(seen, d.Accepted)
		}
		changed, err := d.client.attemptDump(ctx, attempt, d.to)
		if err == nil && attempt.tolerates(changed) {
			return changed, nil
		}
		if err != nil && (number == maxAttempts || !errors.As(err, new(changeError))) {
			return nil, err
		}
		if seen = lists.Union(seen, changed); errors.Is(err, errLockLost) {
			d.lostLocks++
		}
		_, err = d.to.Seek(0, io.SeekStart)
		if err := cmp.Or(err, d.to.Truncate(0), d.host.Wait(ctx, rand.N(maxPause))); err != nil {
			return nil, err
		}
	}
}

// throughPipe connects a program's output to a reader, which may pause for any time. If read fails, the program ends at
// its next write, and throughPipe returns the error of read.
func throughPipe(run func(stdout io.Writer) error, read func(io.Reader) error) error {
	from, to, err := os.Pipe()
	if err != nil {
		return err
	}
	done := make(chan error)
	go func() { done <- errors.Join(read(from), from.Close()) }()
	err = errors.Join(run(to), to.Close())
	return cmp.Or(<-done, err)
}

// named returns a noun with its names, like "the tables a and b". It shortens a long list.
func named(noun string, names []string) string {
	const most = 20
	var shown []string
	for _, name := range names[:min(len(names), most)] {
		shown = append(shown, printable(name))
	}
	if len(names) > most {
		shown = append(shown, fmt.Sprintf("%d more", len(names)-most))
	}
	return port.NounNames(noun, shown)
}

// printable replaces the control characters in a name or a message from a database, so that it stays one line of text.
func printable(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, text)
}
