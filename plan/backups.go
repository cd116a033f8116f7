package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"golem/plan/layout"
	"golem/reconcilers/port"
)

// A Backup names a file that the run saves before overwriting or deleting it, because golem did not write its content.
type Backup struct {
	Path   string `json:"path"`
	Reason string `json:"reason"`
}

// listBackups returns the backups that the run will make, sorted by path.
func (p *Plan) listBackups() []Backup {
	var all []Backup
	add := func(turns []*port.Turn) {
		for _, t := range turns {
			if t.Step == nil {
				continue
			}
			for _, k := range slices.Concat(t.Displaces, t.BacksUp) {
				all = append(all, Backup{validUTF8(p.Redact(k.Path)), validUTF8(p.Redact(k.Reason))})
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

// maxBackupLines is the number of backups that a plan lists without --verbose.
const maxBackupLines = 40

func (out *Printer) writeBackups(b *strings.Builder, all []Backup) {
	var lines []string
	for i, k := range all {
		if i == maxBackupLines && !out.style.Verbose {
			lines = append(lines, fmt.Sprintf("  and %d more; --verbose lists all", len(all)-i))
			break
		}
		lines = append(lines, out.row(k.Path, k.Reason))
	}
	layout.Section(b, out.Bold("Saved to golem backups first"), lines)
}
