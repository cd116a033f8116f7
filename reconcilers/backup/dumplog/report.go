package dumplog

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"golem/internal/phrases"
	"golem/reconcilers/kinds/database"
	"golem/reconcilers/port"
)

// A Result is the outcome of one dump's verification.
type Result struct {
	Snapshot string             `json:"snapshot"`
	Missing  []database.Missing `json:"missing,omitempty"`
	Failure  string             `json:"failure,omitempty"` // why no row comes back
}

// faults returns the names under which a person accepts the result's faults.
func (r *Result) faults() (names []string) {
	if r == nil {
		return nil
	}
	if r.Failure != "" {
		names = append(names, r.Failure)
	}
	for _, m := range r.Missing {
		names = append(names, m.Object)
	}
	return names
}

// Describe returns the sentence about an item's dump that does not restore whole, or "".
func (r *Result) Describe(item string) string {
	switch {
	case r.Failure != "":
		return fmt.Sprintf("The dump of %s in the snapshot %s does not restore: %s.", item, r.Snapshot, r.Failure)
	case len(r.Missing) > 0:
		return fmt.Sprintf("The dump of %s in the snapshot %s restores without %s.", item, r.Snapshot, database.DescribeMissing(r.Missing))
	}
	return ""
}

// VerifyHint is the next step after a failed verification of some items.
func VerifyHint(items ...string) string {
	return fmt.Sprintf("Mend that, and run: golem-restic run; golem-restic verify. To live with it, run: golem-restic accept %s", strings.Join(items, " "))
}

// SetResult records the verification of the item's dump. After a whole one, no fault counts as accepted any more.
func (it *Item) SetResult(r Result) {
	it.Result = &r
	if len(r.faults()) == 0 {
		it.Result, it.AcceptedFaults = nil, nil
	}
}

func (it *Item) hasFailedVerification() bool {
	return slices.ContainsFunc(it.Result.faults(), func(fault string) bool { return !slices.Contains(it.AcceptedFaults, fault) })
}

// SetLoaded records the outcome of a restore into the server with the given data directory.
func (it *Item) SetLoaded(loaded database.Loaded, dataDir string) {
	it.NotRestored = loaded.Missing
	if loaded.StoppedPgCron {
		it.StoppedPgCron = &ServerProcess{File: dataDir + "/postmaster.pid"}
		it.StoppedPgCron.Start = it.StoppedPgCron.read()
	}
}

// DescribeNotRestored returns the sentences about the objects that an item's restore has left out.
func DescribeNotRestored(item string, missing []database.Missing) string {
	return fmt.Sprintf("The rows of %s are restored, but not %s. Mend that in the database, and then run: golem-restic accept %[1]s",
		item, database.DescribeMissing(missing))
}

// A ServerProcess identifies one start of a PostgreSQL server.
type ServerProcess struct {
	File  string `json:"file"`  // postmaster.pid
	Start string `json:"start"` // its first lines: the process, the data directory and the start time
}

func (p *ServerProcess) read() string {
	text, _ := os.ReadFile(p.File) // a stopped server has no such file
	lines := strings.Split(string(text), "\n")
	return strings.Join(lines[:min(len(lines), 3)], "\n")
}

func (p *ServerProcess) isRunning() bool { return p != nil && p.Start != "" && p.read() == p.Start }

// Failures returns the sentences for which the status fails.
func (l *Log) Failures() (sentences []string) {
	var unverified []string
	for _, name := range slices.Sorted(maps.Keys(l.Items)) {
		it := l.Items[name]
		if len(it.NotRestored) > 0 {
			sentences = append(sentences, DescribeNotRestored(name, it.NotRestored)+".")
		}
		if it.hasFailedVerification() {
			sentences, unverified = append(sentences, it.Result.Describe(name)), append(unverified, name)
		}
	}
	if len(unverified) > 0 {
		sentences = append(sentences, VerifyHint(unverified...))
	}
	return sentences
}

// Accept answers all that is open about a database, and returns a sentence for each answer.
func (l *Log) Accept(name string) (sentences []string) {
	it := l.Item(name)
	if len(it.Changed) > 0 {
		sentences = append(sentences, fmt.Sprintf("From now on, a dump of %s only warns if it may lack the rows of %s.", name, port.NounNames("table", it.Changed)))
		it.AcceptedTables, it.Changed = append(it.AcceptedTables, it.Changed...), nil
	}
	if len(it.NotRestored) > 0 {
		sentences = append(sentences, fmt.Sprintf("The status no longer fails for %s that the restore of %s left out.", phrases.Counted(len(it.NotRestored), "object"), name))
		it.NotRestored = nil
	}
	if it.hasFailedVerification() {
		sentences = append(sentences, fmt.Sprintf("The status no longer fails for the verification of %s, unless a later one finds another fault.", name))
		it.AcceptedFaults = it.Result.faults()
	}
	return sentences
}

// A Note is a fact for `golem status` that is no failure.
type Note struct{ Text, Next string }

// Notes describes the last verification, and each pg_cron that waits for a restart.
func (s Store) Notes() ([]Note, error) {
	log, err := s.Read()
	var notes []Note
	if v := log.Verification; v != nil {
		notes = append(notes, v.note(s.isVerifying()))
	}
	for _, name := range slices.Sorted(maps.Keys(log.Items)) {
		if log.Items[name].StoppedPgCron.isRunning() {
			notes = append(notes, Note{"pg_cron has run no job since the restore of " + name, "systemctl restart postgresql"})
		}
	}
	return notes, err
}

func (s Store) isVerifying() bool {
	lock, err := database.TryLock(s.VerifyDir())
	lock.Close()
	return errors.Is(err, database.ErrBusy)
}

func (v *Verification) note(isRunning bool) Note {
	const again = "golem restic verify"
	at := v.Time.UTC().Format("2006-01-02 15:04 UTC")
	switch {
	case !v.HasEnded && isRunning:
		return Note{Text: fmt.Sprintf("the verification of the snapshot %s has been running since %s", v.Snapshot, at)}
	case !v.HasEnded:
		return Note{fmt.Sprintf("the verification of the snapshot %s on %s ended early", v.Snapshot, at), again}
	}
	var sentences []string
	if len(v.Whole) > 0 {
		sentences = append(sentences, "Verified: "+phrases.AndList(v.Whole)+".")
	}
	if len(v.Failed) > 0 {
		sentences = append(sentences, "Not whole: "+phrases.AndList(v.Failed)+".")
	}
	sentences = append(sentences, v.Untried...)
	if len(sentences) == 0 {
		sentences = []string{"The snapshot has no dump."}
	}
	note := Note{Text: fmt.Sprintf("golem last tried to verify a backup on %s, with the snapshot %s. %s", at, v.Snapshot, strings.Join(sentences, " "))}
	if len(v.Untried) > 0 {
		note.Next = again
	} else if len(v.Failed) == 0 && len(v.Whole) > 0 {
		note.Text = fmt.Sprintf("the snapshot %s was verified on %s: each dump restores whole (%s)", v.Snapshot, at, strings.Join(v.Whole, ", "))
	}
	return note
}
