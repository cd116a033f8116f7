package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"golem/plan/internal/layout"
	"golem/reconcilers/port"
)

// A Backup is a file of somebody else that a run saves before it overwrites or deletes it.
type Backup struct {
	Path   string `json:"path"`
	Reason string `json:"reason"`
}

// backups lists the backups that the run will make, by path.
func (p *Plan) backups() []Backup {
	var all []Backup
	add := func(turns []*port.Turn) {
		for _, t := range turns {
			if t.Step == nil {
				continue
			}
			for _, k := range slices.Concat(t.Displaces, t.BacksUp) {
				all = append(all, Backup{valid(p.Redact(k.Path)), valid(p.Redact(k.Reason))})
			}
		}
	}
	for _, leaf := range p.Leaves {
		add(leaf.Turns)
	}
	add(p.Wave)
	slices.SortStableFunc(all, func(a, b Backup) int { return cmp.Compare(a.Path, b.Path) })
	return slices.Compact(all)
}

// maxBackupLines is how many backups the text names without --verbose.
const maxBackupLines = 40

// backups writes the section that names the backups.
func (out *Printer) backups(b *strings.Builder, all []Backup) {
	var lines []string
	for i, k := range all {
		if i == maxBackupLines && !out.style.Verbose {
			lines = append(lines, fmt.Sprintf("  and %d more; --verbose lists all", len(all)-i))
			break
		}
		lines = append(lines, "  "+out.width.Beside(Printable(k.Path), Printable(k.Reason), 2))
	}
	layout.Section(b, out.Bold("Saved to golem backups first"), lines)
}
