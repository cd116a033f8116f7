package main

import "fmt"

// Every part measures golem with the default policy. A part whose runs start or reload services repeats them with
// stays_up = "0s", and shows the difference as the watch.

// watchOf returns the time that the watch adds to a run, given the run's time with and without it.
func watchOf(watched, unwatched float64) float64 { return max(watched-unwatched, 0) }

// hasNoWatch adds a note to the table of a part in whose measured runs no service is watched.
func hasNoWatch(table func() (string, error)) func() (string, error) {
	return func() (string, error) {
		text, err := table()
		return text + "\nThese runs watch no service, so their times are the same with any `stays_up`.\n", err
	}
}

// A watchedRow compares a run of golem with the same work by hand, in milliseconds. most bounds their ratio without the watch.
type watchedRow struct {
	title                  string
	golem, unwatched, hand float64
	most                   float64
}

// watchedHeader begins a table of watchedRows. hand names the work by hand.
func watchedHeader(title, hand string) string {
	return "| " + title + " | golem, ms | the watch in that, ms | " + hand + ", ms | ratio | without the watch | its goal | reached |\n" +
		"|---|---:|---:|---:|---:|---:|---:|---|\n"
}

func (r watchedRow) String() string {
	return fmt.Sprintf("| %s | %.0f | %.0f | %.0f | %.2f | %.2f | ≤ %g | %s |\n", r.title, r.golem, watchOf(r.golem, r.unwatched), r.hand,
		r.golem/r.hand, r.unwatched/r.hand, r.most, yesNo(r.unwatched/r.hand <= r.most))
}
