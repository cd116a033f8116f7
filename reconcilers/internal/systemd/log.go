package systemd

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// logLines is how many lines of a unit's log a report shows.
const logLines = 10

// golemStarted is the time at which this process began.
var golemStarted = time.Now()

// lastLog returns the last lines of a unit's log. A line in parentheses says why there are none.
func (m *Manager) lastLog(ctx context.Context, w *port.World, id string) []string {
	options := []string{fmt.Sprintf("--lines=%d", logLines), "--no-pager", "--output=cat", "--quiet"}
	withheld := []string{"(its log is not shown, since it may hold a secret; read it with: journalctl -e -u " + id + ")"}
	process := processOf(w, id)
	sensitive := m == System && process != nil && port.Secret(process)
	if sensitive && !canMask(process) {
		return withheld
	}
	if sensitive { // older lines may have secrets that golem no longer knows
		options = append(options, fmt.Sprintf("--since=@%d.%06d", golemStarted.Unix(), golemStarted.Nanosecond()/1000))
	}
	out, err := w.Host.Run(ctx, host.QueryTimeout, slices.Concat([]string{"journalctl"}, m.logMatches(id), options)...)
	if err != nil {
		return []string{"(its log cannot be read: " + err.Error() + ")"}
	}
	text := string(out.Stdout)
	if sensitive {
		text = w.Host.Secrets.RedactMessage(text, process.Key)
	}
	lines := host.LastLines(text)
	if sensitive && len(lines) == 0 {
		return withheld
	}
	return lines
}

// processOf returns the process glyph of a unit; nil for none. An undo has no scroll, and finds the glyph in the journal.
func processOf(w *port.World, id string) *scrolls.Glyph {
	name := strings.TrimSuffix(id, "."+Suffix(id))
	if g := w.InForce(scrolls.MakeKey("process", name)); g != nil {
		return g
	}
	if rec := w.Record("process", name); rec != nil && len(rec.Layers) > 0 {
		return rec.Layers[0].Glyph
	}
	return nil
}

// canMask reports whether a search finds a process's secrets in its log: each is one long word, and none is in its command. A
// program may print a piece of a document or of a script, and a short secret within a longer word.
func canMask(process *scrolls.Glyph) bool {
	const shortest, longest = 8, 4096
	isDocument := func(text string) bool { return len(text) > longest || strings.Contains(text, "\n") } // SecretParts has none
	if slices.ContainsFunc(process.SecretTexts(), isDocument) {
		return false
	}
	hardToFind := func(secret string) bool { return len(secret) < shortest || strings.ContainsAny(secret, " \t\n\"") }
	return len(process.SecretParts) > 0 && !slices.Contains(process.Secret, "command") && !slices.ContainsFunc(process.SecretParts, hardToFind)
}
