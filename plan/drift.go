package plan

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/mattn/go-runewidth"

	"golem/plan/internal/layout"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A Mover is who changed something since the last revision.
type Mover string

const (
	ByScroll Mover = "scroll" // it says something else than what is in force
	ByHost   Mover = "host"   // it is not as golem left it
	ByBoth   Mover = "both"
)

// A Drift tells apart what the scroll and what the host have moved since the revision in force.
type Drift struct {
	Head
	Moved []DriftedKey
	Still int // keys that nobody moved
}

// A DriftedKey is one key that somebody moved.
type DriftedKey struct {
	Key  scrolls.Key
	Leaf string
	Kind string
	By   Mover
	// Op is what a plan would do of the scroll's own wish: "" where only the host moved.
	Op state.Op
	// Found says how the host differs from what golem left; "" where it does not.
	Found  string
	Diff   string // of what the host did
	Secret bool
}

// CompareDrift tells drift from two plans of one host: to what is in force, where every change is the host's
// doing, and to the scroll. Without the second it tells only of the host.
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
		m.Found = cmp.Or(c.Cause, c.Reason) // the notes are about the repair, and belong to the plan
		m.By, m.Diff = ByHost, c.Diff
	}
	if wanted == nil {
		return d
	}
	d.LeftOut, d.Still = wanted.LeftOut, wanted.Summary().Unchanged
	for _, c := range wanted.Changes() {
		if _, moved := at[c.Key]; moved && c.Op == state.Repair {
			continue // what is declared is in force; only the host moved
		}
		m := entry(c)
		m.Op, m.Leaf = c.Op, c.Leaf
		if m.By = ByScroll; m.Found != "" {
			m.By = ByBoth
		}
	}
	return d
}

// Empty says that nobody moved anything.
func (d *Drift) Empty() bool { return len(d.Moved) == 0 }

// Text writes the drift as a person reads it: a column for the scroll, one for the host.
func (d *Drift) Text(out *Printer) error {
	b := &strings.Builder{}
	since := "nothing was applied yet"
	if d.Revision > 0 {
		since = fmt.Sprintf("since revision %d", d.Revision)
	}
	fmt.Fprintf(b, "%s · %s on %s · %s\n", out.Bold("golem plan --drift"), Printable(d.Name), Printable(d.Host), since)
	out.busy(b, d.Busy)
	out.lost(b, d.Lost)
	if d.Recovers != nil {
		fmt.Fprintf(b, "\n%s\n", d.Recovers.sentence())
	}
	if len(d.Moved) > 0 {
		b.WriteString("\nscroll  host\n")
	}
	width := layout.Column(d.Moved, func(m DriftedKey) scrolls.Key { return m.Key })
	for _, m := range d.Moved {
		out.moved(b, m, width)
	}
	out.leftOut(b, d.LeftOut)
	fmt.Fprintf(b, "\n%s\n", d.verdict())
	return out.Printf("%s", b.String())
}

// moved writes one key that moved: what the scroll has become to it, and what the host.
func (out *Printer) moved(b *strings.Builder, m DriftedKey, width int) {
	scroll, host, tells := " ", " ", string(m.Op)
	if m.Op == state.Replace {
		tells = "change" // as a plan says it
	}
	if m.Op != "" {
		scroll = out.mark(m.Op)
	}
	if m.Found != "" {
		host, tells = out.mark(state.Repair), port.JoinReasons(tells, m.Found)
	}
	key := Printable(string(m.Key))
	line := layout.Pad(key, width) + "  "
	const indent = 14
	if out.width.Fits(indent+runewidth.StringWidth(line), tells) {
		fmt.Fprintf(b, "   %s      %s   %s%s\n", scroll, host, line, Printable(tells))
	} else {
		fmt.Fprintf(b, "   %s      %s   %s\n%s", scroll, host, out.width.Hanging(key, indent, indent), out.width.Beneath(Printable(tells), indent+2))
	}
	if m.Found != "" && !m.Secret {
		out.diff(b, port.Change{Diff: m.Diff})
	}
}

// verdict is the last line.
func (d *Drift) verdict() string {
	if d.Empty() {
		return fmt.Sprintf("No drift. %s revision %d and the scroll.", Count(d.Still, "glyph matches", "glyphs match"), d.Revision)
	}
	n := d.counts()
	return fmt.Sprintf("Changed: %d in the scroll, %d on the host, %d in both; %d unchanged.", n[ByScroll], n[ByHost], n[ByBoth], d.Still)
}

func (d *Drift) counts() map[Mover]int {
	n := map[Mover]int{ByScroll: 0, ByHost: 0, ByBoth: 0}
	for _, m := range d.Moved {
		n[m.By]++
	}
	return n
}

// MovedJSON is one key that somebody moved, as JSON.
type MovedJSON struct {
	Leaf string    `json:"leaf"`
	Key  string    `json:"key"`
	Kind string    `json:"kind"`
	By   Mover     `json:"by"`
	Op   *state.Op `json:"op"` // null where only the host moved
	Host string    `json:"host"`
	Diff string    `json:"diff"`
}

// JSON writes the drift as one document.
func (d *Drift) JSON(w io.Writer) error {
	moved := []MovedJSON{}
	for _, m := range d.Moved {
		j := MovedJSON{Leaf: m.Leaf, Key: string(m.Key), Kind: m.Kind, By: m.By, Host: valid(m.Found), Diff: valid(m.Diff)}
		if m.Op != "" {
			j.Op = &m.Op
		}
		if m.Secret {
			j.Diff = ""
		}
		moved = append(moved, j)
	}
	slices.SortStableFunc(moved, func(a, b MovedJSON) int { return strings.Compare(a.Key, b.Key) })
	n := d.counts()
	return WriteJSON(w, map[string]any{
		"format_version": FormatVersion, "name": d.Name, "host": d.Host, "revision": d.Revision, "busy": d.Busy, "moved": moved,
		"summary": map[string]int{"scroll": n[ByScroll], "host": n[ByHost], "both": n[ByBoth], "unmoved": d.Still},
	})
}
