package systemd

import (
	"slices"
	"testing"
	"time"

	"golem/reconcilers/host"
)

func TestTheJournalIsReadWithLongLinesAndFromAllNamespaces(t *testing.T) {
	for _, hasNamespaces := range []bool{true, false} {
		w, calls := answers(t, func(argv []string) (string, error) {
			asksForNamespaces := slices.Contains(argv, "--namespace=*")
			switch {
			case asksForNamespaces && !hasNamespaces:
				return "", &host.CommandError{Code: 1, Message: "journalctl: unrecognized option '--namespace=*'"}
			case hasNamespaces && !asksForNamespaces:
				return "", nil
			case !slices.Contains(argv, "--all"):
				return `{"MESSAGE":null}`, nil
			}
			return `{"MESSAGE":"long"}`, nil
		})
		entries, err := ReadJournal(t.Context(), w.Host, time.Second)
		if err != nil || len(entries) != 1 || entries[0].Text != "long" {
			t.Errorf("%q: got %v, %v", *calls, entries, err)
		}
	}
}
