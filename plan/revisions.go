package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"golem/plan/layout"
	"golem/reconcilers/port"
	"golem/reconcilers/upgrade"
	"golem/scrolls"
	"golem/state"
)

// A RevisionRow is one revision in a list.
type RevisionRow struct {
	ID          string              `json:"id"` // like "web@4"
	Lineage     string              `json:"lineage"`
	Revision    int                 `json:"revision"`
	Kind        string              `json:"kind"`
	Command     string              `json:"command"`
	Target      int                 `json:"target,omitempty"` // the target revision of a manual or automatic rollback
	Outcome     state.Outcome       `json:"outcome"`
	Unconfirmed bool                `json:"unconfirmed,omitempty"` // the run is rolled back unless it is confirmed
	At          string              `json:"at"`
	UID         int                 `json:"uid"`
	SudoUser    string              `json:"sudo_user"`
	Origin      *state.Origin       `json:"origin,omitempty"` // set if the run was started from another machine
	Commit      string              `json:"commit,omitempty"` // the scroll's git commit, with "-dirty" for uncommitted changes
	Source      string              `json:"source"`
	Version     string              `json:"version"`
	Counts      map[state.Op]int    `json:"counts"`
	Leaves      []state.LeafOutcome `json:"leaves"`
	// ChangedLeaves names the leaves that the run changed, or tried to. Only golem history sets it.
	ChangedLeaves []string `json:"changed_leaves,omitempty"`
}

// Revisions converts revisions to rows. pending is the run that awaits confirmation, or nil.
func Revisions(all []*state.Revision, pending *state.Pending) []RevisionRow {
	rows := make([]RevisionRow, 0, len(all))
	secrets := secretsOfRevisions(nil, all...)
	for _, r := range all {
		row := newRevisionRow(r, secrets)
		row.Unconfirmed = pending != nil && pending.Run == r.Run.ID
		rows = append(rows, row)
	}
	return rows
}

func newRevisionRow(r *state.Revision, secrets *scrolls.Secrets) RevisionRow {
	var origin *state.Origin
	if r.Run.Origin != (state.Origin{}) {
		origin = &r.Run.Origin
	}
	return RevisionRow{
		Origin: origin, Commit: r.Run.Checkout.Commit,
		ID: fmt.Sprintf("%s@%d", r.Lineage, r.Number), Lineage: r.Lineage, Revision: r.Number, Kind: r.Kind,
		Command: r.Run.Command, Target: r.Run.Target, Outcome: r.Outcome, At: formatTimestamp(r.At), UID: r.Run.UID, SudoUser: r.Run.SudoUser,
		Source: validUTF8(r.Run.Source), Version: r.Run.Version, Counts: r.Counts, Leaves: redactOutcomes(secrets, r.Leaves),
	}
}

// outcomeText describes the revision's outcome. It shows "partial" as "rolled back" if a leaf was rolled back and the
// run left no changes behind.
func (r RevisionRow) outcomeText() string {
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
	case r.brokenChecks() == nil:
		return Ended(outcome)
	case outcome == state.Settled:
		return "applied" + hostWorseSuffix
	}
	return Ended(outcome) + hostWorseSuffix
}

// brokenChecks returns the checks that passed before the run and failed after it.
func (r RevisionRow) brokenChecks() []string {
	for _, leaf := range r.Leaves {
		if len(leaf.Worse) > 0 {
			return leaf.Worse
		}
	}
	return nil
}

// RolledBackWhole reports whether at least one leaf was rolled back and all other leaves were idle.
func RolledBackWhole[Leaf any](leaves []Leaf, rolledBack, idle func(Leaf) bool) bool {
	remains := func(l Leaf) bool { return !rolledBack(l) && !idle(l) }
	return slices.ContainsFunc(leaves, rolledBack) && !slices.ContainsFunc(leaves, remains)
}

// sourceText returns the scroll's path, with its commit if that is known.
func (r RevisionRow) sourceText() string {
	commit := r.commit()
	if commit == "" {
		return Printable(r.Source)
	}
	return Printable(r.Source + " at " + ShortCommit(commit))
}

// ShortCommit abbreviates a commit hash to nine characters, keeping any "-dirty" suffix.
func ShortCommit(commit string) string {
	commit, dirty, _ := strings.Cut(commit, "-")
	return strings.TrimSuffix(commit[:min(len(commit), 9)]+"-"+dirty, "-")
}

func (r RevisionRow) author() string {
	if r.Origin != nil {
		return Printable(r.Origin.By)
	}
	if r.SudoUser != "" {
		return Printable(r.SudoUser)
	}
	if r.UID == 0 {
		return "root"
	}
	return fmt.Sprintf("uid %d", r.UID)
}

const (
	noChanges       = "none"
	hostWorseSuffix = ", host worse"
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

// A RevisionDoc holds all details of one revision.
type RevisionDoc struct {
	RevisionRow
	Changes  []RevisionChange `json:"changes"`
	Declared []DeclaredLeaf   `json:"declared"`
	// Against is the revision that Diff is relative to, or "" if Diff is relative to an empty scroll.
	Against string           `json:"against"`
	Diff    []DeclaredChange `json:"diff"`
}

// A RevisionChange is the change to one glyph in a revision.
type RevisionChange struct {
	Leaf    string       `json:"leaf"`
	Key     string       `json:"key"`
	Op      state.Op     `json:"op"`
	Changed bool         `json:"changed"`
	Reason  string       `json:"reason"`
	Status  state.Status `json:"status"`

	Description string `json:"description,omitempty"`
}

// A DeclaredLeaf lists the keys that a leaf declares in a revision.
type DeclaredLeaf struct {
	Leaf string   `json:"leaf"`
	Keys []string `json:"keys"`
}

// ShowRevision returns the details of r, with a diff against previous, which may be nil.
func ShowRevision(r *state.Revision, steps []*state.Step, previous *state.Revision) *RevisionDoc {
	secrets := secretsOfRevisions(steps, r, previous)
	doc := &RevisionDoc{RevisionRow: newRevisionRow(r, secrets), Changes: []RevisionChange{}, Declared: []DeclaredLeaf{}, Diff: diffDeclarations(previous, r, secrets)}
	if previous != nil {
		doc.Against = fmt.Sprintf("%s@%d", previous.Lineage, previous.Number)
	}
	for _, s := range steps {
		for _, part := range upgrade.PartsOf(s) {
			if part.New != nil {
				part.Leaf = s.Leaf // part.Leaf is a shared key's first leaf; show the leaf that changed it
			}
			doc.Changes = append(doc.Changes, RevisionChange{
				Leaf: part.Leaf, Key: string(part.Key), Op: part.Op, Changed: part.Changed, Reason: validUTF8(secrets.Redact(part.Reason)), Status: s.Status,
				Description: secrets.Redact(port.DescriptionOf(cmp.Or(part.New, part.Old))),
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

// Text prints the revision's details.
func (d *RevisionDoc) Text(out *Printer) error {
	b := &strings.Builder{}
	outcome := strings.TrimSuffix(d.outcomeText(), hostWorseSuffix)
	if d.Command == "destroy" {
		outcome = "destroy " + outcome
	}
	fmt.Fprintf(b, "%s  %s  %s by %s, golem %s\n", out.Bold(Printable(d.ID)), d.At, outcome, d.author(), Printable(d.Version))
	if d.Source != "" {
		fmt.Fprintf(b, "from %s\n", d.sourceText())
	}
	if d.Origin != nil {
		fmt.Fprintf(b, "run %s\n", Printable(d.Origin.Run))
	}
	for _, check := range d.brokenChecks() {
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
		became := Printable(port.JoinReasons(c.Description, c.Reason))
		switch c.Status {
		case state.Done:
		case state.Reversed:
			became += " (undone)"
		default:
			became += " (" + string(c.Status) + ")"
		}
		symbol := out.coloredSymbol(c.Op)
		if isForgotten := c.Op == state.Remove && !c.Changed && c.Status == state.Done; isForgotten {
			symbol = verbForget.symbol()
		}
		line := fmt.Sprintf("  %s %s", symbol, out.width.LabeledText(Printable(c.Key), strings.TrimSpace(became), 4))
		changes = append(changes, strings.TrimRight(line, " "))
	}
	layout.Section(b, "Changes", changes)
	out.writeMovedCheckouts(b, d.Leaves)
	if d.Lineage == port.UpgradeLineage { // an upgrade has no declarations
		return out.Printf("%s", b.String())
	}
	d.writeDiff(out, b)
	if d.Outcome == state.Settled || out.style.Verbose { // the list would push a failure off the screen
		d.writeManaged(out, b)
	}
	return out.Printf("%s", b.String())
}

func (d *RevisionDoc) writeManaged(out *Printer, b *strings.Builder) {
	b.WriteString("\nManaged after it\n")
	for _, leaf := range d.Declared {
		fmt.Fprintf(b, "  %s\n", Printable(leaf.Leaf))
		for _, key := range leaf.Keys {
			fmt.Fprintf(b, "    %s\n", out.width.HangingIndent(Printable(key), 4, 6))
		}
	}
	if len(d.Declared) == 0 {
		b.WriteString("  nothing\n")
	}
}
