package systemd

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

func TestAnUndoHidesAUnitsLogIfItsSecretsCannotBeRedacted(t *testing.T) {
	for name, g := range map[string]*scrolls.Glyph{
		"in the command": {Secret: []string{"command"}, SecretParts: []string{"Zq81xw0Pl4nT"}},
		"short":          {Secret: []string{"env"}, SecretParts: []string{"Zq81"}},
		"a document":     {Secret: []string{"env"}, SecretParts: []string{`{"db":"Zq81xw0Pl4nT"}`}},
		"several lines":  {Secret: []string{"env"}, SecretParts: []string{"Zq81xw0Pl4nT"}, Attrs: scrolls.Attrs{"env": map[string]any{"A": "a: 1\nb: 2"}}},
		"unknown":        {Secret: []string{"env"}},
	} {
		w := &port.World{
			InForce: func(scrolls.Key) *scrolls.Glyph { return nil },
			Records: map[string]*state.Record{host.RecordKey("process", "app"): {Layers: []state.Layer{{Glyph: g}}}},
		}
		if got := System.lastLog(t.Context(), w, "start", "app.service"); len(got) != 1 || !strings.Contains(got[0], "journalctl -e -u app.service") {
			t.Errorf("%s: %q", name, got)
		}
	}
}

func TestALogExcerptKeepsAnErrorLoggedBeforeTheStartedLine(t *testing.T) {
	record := func(field, id, text string) string { return fmt.Sprintf(`{"MESSAGE":%q,%q:%q}`, text, field, id) }
	oldOutput := record("_SYSTEMD_INVOCATION_ID", "old", "error: cannot save on shutdown")
	stopped, started := record("INVOCATION_ID", "old", "Stopped app.service."), record("INVOCATION_ID", "new", "Started app.service.")
	cause, end := record("_SYSTEMD_INVOCATION_ID", "new", "Error: bad"), record("_SYSTEMD_INVOCATION_ID", "new", "Node.js v18")
	for name, journal := range map[string][]string{
		"in order":          {oldOutput, stopped, started, cause, end},
		"before Started":    {oldOutput, stopped, cause, started, end},
		"before Stopped":    {oldOutput, cause, stopped, started, end},
		"of a gone process": {oldOutput, `{"MESSAGE":"Error: bad"}`, `{"MESSAGE":"Node.js v18"}`, stopped, started},
	} {
		slices.Reverse(journal)
		w, _ := answers(t, func([]string) (string, error) { return strings.Join(journal, "\n"), nil })
		w.InForce = func(scrolls.Key) *scrolls.Glyph { return nil }
		got := System.lastLog(t.Context(), w, "restart", "app.service")
		if want := []string{"Started app.service.", "Error: bad", "Node.js v18"}; !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}
