package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"golem/plan/internal/layout"
	"golem/reconcilers"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A RevisionRow is one revision in a list.
type RevisionRow struct {
	ID          string              `json:"id"` // web@4
	Lineage     string              `json:"lineage"`
	Revision    int                 `json:"revision"`
	Kind        string              `json:"kind"`
	Command     string              `json:"command"`
	Target      int                 `json:"target,omitempty"` // what a rollback or a return goes back to
	Outcome     state.Outcome       `json:"outcome"`
	Unconfirmed bool                `json:"unconfirmed,omitempty"` // it is taken back unless somebody confirms it
	At          string              `json:"at"`
	UID         int                 `json:"uid"`
	SudoUser    string              `json:"sudo_user"`
	Origin      *state.Origin       `json:"origin,omitempty"` // of a run that was started on another machine
	Commit      string              `json:"commit,omitempty"` // of the scroll, with "-dirty" if files differed from it
	Source      string              `json:"source"`
	Version     string              `json:"version"`
	Counts      map[state.Op]int    `json:"counts"`
	Leaves      []state.LeafOutcome `json:"leaves"`
}

// Revisions returns the rows of a list of revisions. A run may wait to be confirmed: that is pending.
func Revisions(all []*state.Revision, pending *state.Pending) []RevisionRow {
	rows := make([]RevisionRow, 0, len(all))
	secrets := secretsOfRevisions(nil, all...)
	for _, r := range all {
		row := revisionRow(r, secrets)
		row.Unconfirmed = pending != nil && pending.Run == r.Run.ID
		rows = append(rows, row)
	}
	return rows
}

func revisionRow(r *state.Revision, secrets *scrolls.Secrets) RevisionRow {
	var origin *state.Origin
	if r.Run.Origin != (state.Origin{}) {
		origin = &r.Run.Origin
	}
	return RevisionRow{
		Origin: origin, Commit: r.Run.Checkout.Commit,
		ID: fmt.Sprintf("%s@%d", r.Lineage, r.Number), Lineage: r.Lineage, Revision: r.Number, Kind: r.Kind,
		Command: r.Run.Command, Target: r.Run.Target, Outcome: r.Outcome, At: stamp(r.At), UID: r.Run.UID, SudoUser: r.Run.SudoUser,
		Source: valid(r.Run.Source), Version: r.Run.Version, Counts: r.Counts, Leaves: redactOutcomes(secrets, r.Leaves),
	}
}

// RevisionTable shows a list of revisions.
func RevisionTable(out *Printer, rows []RevisionRow) error {
	var cells [][]string
	for _, r := range rows {
		does, ended := r.Command, r.ended()
		if r.Target != 0 {
			does += fmt.Sprintf(" to %d", r.Target)
		}
		if r.Unconfirmed {
			ended += ", unconfirmed"
		}
		cells = append(cells, []string{r.ID, r.At, does, ended, countsText(r.Counts), r.who(), r.from()})
	}
	return out.Table([]string{"ID", "TIME", "COMMAND", "OUTCOME", "CHANGES", "BY", "FROM"}, cells, "There is no revision yet.")
}

// ended says how a revision ended. A run is "partial" also if only its unchanged leaves settled; a person reads "rolled back".
func (r RevisionRow) ended() string {
	undone := RolledBackWhole(r.Leaves, func(l state.LeafOutcome) bool { return l.Outcome == "rolled_back" },
		func(l state.LeafOutcome) bool { return l.Outcome == state.Settled })
	outcome := r.Outcome
	if outcome == "partial" && undone && countsText(r.Counts) == noChanges {
		outcome = "rolled_back"
	}
	for _, leaf := range r.Leaves {
		outcome = ShownOutcome(outcome, leaf.UndoComplete)
	}
	switch {
	case r.worse() == nil:
		return Ended(outcome)
	case outcome == state.Settled:
		return "applied" + hostWorse
	}
	return Ended(outcome) + hostWorse
}

// worse names the checks that the revision's run broke; nil for none.
func (r RevisionRow) worse() []string {
	for _, leaf := range r.Leaves {
		if len(leaf.Worse) > 0 {
			return leaf.Worse
		}
	}
	return nil
}

// RolledBackWhole reports whether a leaf was rolled back, and all leaves that were not were idle.
func RolledBackWhole[Leaf any](leaves []Leaf, rolledBack, idle func(Leaf) bool) bool {
	remains := func(l Leaf) bool { return !rolledBack(l) && !idle(l) }
	return slices.ContainsFunc(leaves, rolledBack) && !slices.ContainsFunc(leaves, remains)
}

// from names the scroll, and its commit if that is known.
func (r RevisionRow) from() string {
	commit := cmp.Or(r.Commit, cmp.Or(r.Origin, &state.Origin{}).Commit)
	if commit == "" {
		return Printable(r.Source)
	}
	return Printable(r.Source + " at " + ShortCommit(commit))
}

// ShortCommit abbreviates a commit, and keeps its "-dirty".
func ShortCommit(commit string) string {
	commit, dirty, _ := strings.Cut(commit, "-")
	return strings.TrimSuffix(commit[:min(len(commit), 9)]+"-"+dirty, "-")
}

func (r RevisionRow) who() string {
	if r.Origin != nil {
		return Printable(r.Origin.By)
	}
	if r.SudoUser != "" {
		return Printable(r.SudoUser)
	}
	return fmt.Sprintf("uid %d", r.UID)
}

const (
	noChanges = "none"
	hostWorse = ", host worse"
)

func countsText(counts map[state.Op]int) string {
	var parts []string
	for _, op := range []state.Op{state.Install, state.Replace, state.Repair, state.Remove} {
		if n := counts[op]; n > 0 {
			parts = append(parts, fmt.Sprintf("%s%d", Mark(op), n))
		}
	}
	if len(parts) == 0 {
		return noChanges
	}
	return strings.Join(parts, " ")
}

// A RevisionDoc is one revision in full.
type RevisionDoc struct {
	RevisionRow
	Changes  []RevisionChange `json:"changes"`
	Declared []DeclaredLeaf   `json:"declared"`
	// Against is the revision that Diff compares with; "" for one that declares nothing.
	Against string           `json:"against"`
	Diff    []DeclaredChange `json:"diff"`
}

// A RevisionChange is one glyph's part in a revision.
type RevisionChange struct {
	Leaf    string       `json:"leaf"`
	Key     string       `json:"key"`
	Op      state.Op     `json:"op"`
	Changed bool         `json:"changed"`
	Reason  string       `json:"reason"`
	Status  state.Status `json:"status"`
}

// A DeclaredLeaf is what a leaf declares in a revision.
type DeclaredLeaf struct {
	Leaf string   `json:"leaf"`
	Keys []string `json:"keys"`
}

// ShowRevision tells a revision in full, compared with another; nil is one that declares nothing.
func ShowRevision(r *state.Revision, steps []*state.Step, was *state.Revision) *RevisionDoc {
	secrets := secretsOfRevisions(steps, r, was)
	doc := &RevisionDoc{RevisionRow: revisionRow(r, secrets), Changes: []RevisionChange{}, Declared: []DeclaredLeaf{}, Diff: declaredDiff(was, r, secrets)}
	if was != nil {
		doc.Against = fmt.Sprintf("%s@%d", was.Lineage, was.Number)
	}
	for _, s := range steps {
		for _, part := range reconcilers.PartsOf(s) {
			if part.New != nil {
				part.Leaf = s.Leaf // a shared key stands in its first leaf, whichever changed it
			}
			doc.Changes = append(doc.Changes, RevisionChange{
				Leaf: part.Leaf, Key: string(part.Key), Op: part.Op, Changed: part.Changed, Reason: valid(secrets.Redact(part.Reason)), Status: s.Status,
			})
		}
	}
	for _, leaf := range r.Declared {
		d := DeclaredLeaf{Leaf: leaf.Leaf, Keys: []string{}}
		for _, g := range leaf.Glyphs {
			d.Keys = append(d.Keys, string(g.Key))
		}
		doc.Declared = append(doc.Declared, d)
	}
	return doc
}

// Text shows a revision to a person.
func (d *RevisionDoc) Text(out *Printer) error {
	b := &strings.Builder{}
	fmt.Fprintf(b, "%s  %s  %s by %s, golem %s\n", out.Bold(Printable(d.ID)), d.At, strings.TrimSuffix(d.ended(), hostWorse), d.who(), Printable(d.Version))
	if d.Source != "" {
		fmt.Fprintf(b, "from %s\n", d.from())
	}
	if d.Origin != nil {
		fmt.Fprintf(b, "run %s\n", Printable(d.Origin.Run))
	}
	for _, check := range d.worse() {
		fmt.Fprintf(b, "the host got worse: %s\n", Printable(check))
	}
	for _, leaf := range d.Leaves {
		if leaf.Outcome != state.Settled {
			fmt.Fprintf(b, "%s: %s\n", Printable(leaf.Leaf), Ended(ShownOutcome(leaf.Outcome, leaf.UndoComplete)))
			for _, f := range leaf.Failures {
				fmt.Fprintf(b, "    %s\n", strings.Join(Lines(f, out.Columns(4)), "\n    "))
			}
		}
	}
	var changes []string
	for _, c := range d.Changes {
		became := Printable(c.Reason)
		switch c.Status {
		case state.Done:
		case state.Reversed:
			became += " (undone)"
		default:
			became += " (" + string(c.Status) + ")"
		}
		line := fmt.Sprintf("  %s %s", out.mark(c.Op), out.width.Beside(Printable(c.Key), strings.TrimSpace(became), 4))
		changes = append(changes, strings.TrimRight(line, " "))
	}
	layout.Section(b, "Changes", changes)
	if d.Lineage == port.UpgradeLineage { // it declares nothing
		return out.Printf("%s", b.String())
	}
	d.against(out, b)
	b.WriteString("\nManaged after it\n")
	for _, leaf := range d.Declared {
		fmt.Fprintf(b, "  %s\n", Printable(leaf.Leaf))
		for _, key := range leaf.Keys {
			fmt.Fprintf(b, "    %s\n", out.width.Hanging(Printable(key), 4, 6))
		}
	}
	if len(d.Declared) == 0 {
		b.WriteString("  nothing\n")
	}
	return out.Printf("%s", b.String())
}
