package plan

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/mattn/go-runewidth"

	"golem/plan/layout"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A Mover is the source of a change since the last revision: the scroll, the host or both.
type Mover string

const (
	ByScroll Mover = "scroll" // the declaration differs from the applied glyph
	ByHost   Mover = "host"   // the resource was changed outside golem
	ByBoth   Mover = "both"
)

// A Drift lists the keys that changed since the last revision, in the scroll or on the host.
type Drift struct {
	Head
	Moved []DriftedKey
	Still int // number of unchanged keys
}

// A DriftedKey is a key that changed since the last revision.
type DriftedKey struct {
	Key  scrolls.Key
	Leaf string
	Kind string
	By   Mover
	// Op is the operation that the scroll's change requires, or "" if only the host changed.
	Op state.Op
	// Found describes how the host differs from the last applied state, or is "" if it does not.
	Found  string
	Diff   string // diff of the change on the host
	Secret bool
}

// CompareDrift computes drift from two plans for one host. The inForce plan reapplies the journal's glyphs, so it
// reveals changes made on the host. The wanted plan applies the current scroll; pass nil to list only host changes.
func CompareDrift(inForce, wanted *Plan) *Drift {
	d := &Drift{Head: inForce.Head, Still: inForce.Summary().Unchanged}
	at := map[scrolls.Key]int{}
	entry := func(c LeafChange) *DriftedKey {
		i, known := at[c.Key]
		if !known {
			i = len(d.Moved)
			at[c.Key], d.Moved = i, append(d.Moved, DriftedKey{Key: c.Key, Leaf: c.Leaf, Kind: c.Kind})
		}
		d.Moved[i].Secret = d.Moved[i].Secret || c.Secret
		return &d.Moved[i]
	}
	for _, c := range inForce.Changes() {
		if c.FollowsSource {
			d.Still++
			continue
		}
		m := entry(c)
		m.Found = port.JoinReasons(c.Description, cmp.Or(c.Cause, c.Reason)) // prefer Cause: Reason also describes the repair
		m.By, m.Diff = ByHost, c.Diff
	}
	if wanted == nil {
		return d
	}
	d.LeftOut, d.Still = wanted.excludedByUser(), wanted.Summary().Unchanged
	for _, c := range wanted.Changes() {
		if _, moved := at[c.Key]; moved && c.Op == state.Repair {
			continue // the declaration is unchanged; only the host changed
		}
		m := entry(c)
		m.Op, m.Leaf = c.Op, c.Leaf
		if m.By = ByScroll; m.Found != "" {
			m.By = ByBoth
		}
	}
	return d
}

// Empty reports whether there is no drift.
func (d *Drift) Empty() bool { return len(d.Moved) == 0 }

// Text prints the drift with one column for the scroll and one for the host.
func (d *Drift) Text(out *Printer) error {
	b := &strings.Builder{}
	since := "nothing was applied yet"
	if d.Revision > 0 {
		since = fmt.Sprintf("since revision %d", d.Revision)
	}
	fmt.Fprintf(b, "%s · %s on %s · %s\n", out.Bold("golem plan --drift"), Printable(d.Name), Printable(d.Host), since)
	out.writeJournalAlerts(b, &d.Head)
	if d.Recovers != nil {
		fmt.Fprintf(b, "\n%s\n", d.Recovers.describe())
	}
	if len(d.Moved) > 0 {
		b.WriteString("\nscroll  host\n")
	}
	width := layout.ColumnWidth(d.Moved, func(m DriftedKey) scrolls.Key { return m.Key })
	for _, m := range d.Moved {
		out.writeDriftedKey(b, m, width)
	}
	out.writeExcluded(b, d.LeftOut)
	fmt.Fprintf(b, "\n%s\n", d.summaryLine())
	return out.Printf("%s", b.String())
}

func (out *Printer) writeDriftedKey(b *strings.Builder, m DriftedKey, width int) {
	scroll, host, description := " ", " ", string(m.Op)
	if m.Op == state.Replace {
		description = "change" // a plan's text also calls a replace "change"
	}
	if m.Op != "" {
		scroll = out.coloredSymbol(m.Op)
	}
	if m.Found != "" {
		host, description = out.coloredSymbol(state.Repair), port.JoinReasons(description, m.Found)
	}
	key := Printable(string(m.Key))
	line := layout.Pad(key, width) + "  "
	const indent = 14
	if out.width.Fits(indent+runewidth.StringWidth(line), description) {
		fmt.Fprintf(b, "   %s      %s   %s%s\n", scroll, host, line, Printable(description))
	} else {
		fmt.Fprintf(b, "   %s      %s   %s\n%s", scroll, host, out.width.HangingIndent(key, indent, indent), out.width.IndentBlock(Printable(description), indent+2))
	}
	if m.Found != "" && !m.Secret {
		out.writeDiff(b, port.Change{Diff: m.Diff})
	}
}

func (d *Drift) summaryLine() string {
	if d.Empty() {
		return fmt.Sprintf("No drift. %s revision %d and the scroll.", Count(d.Still, "glyph matches", "glyphs match"), d.Revision)
	}
	n := d.countBySource()
	return fmt.Sprintf("Changed: %d in the scroll, %d on the host, %d in both; %d unchanged.", n[ByScroll], n[ByHost], n[ByBoth], d.Still)
}

func (d *Drift) countBySource() map[Mover]int {
	n := map[Mover]int{ByScroll: 0, ByHost: 0, ByBoth: 0}
	for _, m := range d.Moved {
		n[m.By]++
	}
	return n
}

// MovedJSON is the JSON form of a DriftedKey.
type MovedJSON struct {
	Leaf string    `json:"leaf"`
	Key  string    `json:"key"`
	Kind string    `json:"kind"`
	By   Mover     `json:"by"`
	Op   *state.Op `json:"op"` // null if only the host changed
	Host string    `json:"host"`
	Diff string    `json:"diff"`
}

// JSON writes the drift as one document.
func (d *Drift) JSON(w io.Writer) error {
	moved := []MovedJSON{}
	for _, m := range d.Moved {
		j := MovedJSON{Leaf: m.Leaf, Key: string(m.Key), Kind: m.Kind, By: m.By, Host: validUTF8(m.Found), Diff: validUTF8(m.Diff)}
		if m.Op != "" {
			j.Op = &m.Op
		}
		if m.Secret {
			j.Diff = ""
		}
		moved = append(moved, j)
	}
	slices.SortStableFunc(moved, func(a, b MovedJSON) int { return strings.Compare(a.Key, b.Key) })
	n := d.countBySource()
	return WriteJSON(w, map[string]any{
		"format_version": FormatVersion, "name": d.Name, "host": d.Host, "revision": d.Revision, "busy": d.Busy, "moved": moved,
		"summary": map[string]int{"scroll": n[ByScroll], "host": n[ByHost], "both": n[ByBoth], "unmoved": d.Still},
	})
}
