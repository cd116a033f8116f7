package changeset

import (
	"fmt"
	"slices"
	"strings"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/host/pathclass"
	"golem/reconcilers/port"
)

// Summary describes the undo for a plan: how many files and directories it removes, and which files it restores.
func (r *Return) Summary() string {
	files, dirs := 0, 0
	var back []string
	for i := range r.Paths {
		switch p := &r.Paths[i]; {
		case p.After.Type != host.Absent:
			back = append(back, string(p.Path))
		case p.Before.Type == host.Dir:
			dirs++
		default:
			files++
		}
	}
	var gone, parts []string
	if files > 0 {
		gone = append(gone, phrases.Counted(files, "file"))
	}
	if dirs == 1 {
		gone = append(gone, "1 directory")
	} else if dirs > 0 {
		gone = append(gone, fmt.Sprintf("%d directories", dirs))
	}
	if len(gone) > 0 {
		parts = append(parts, "removes "+phrases.AndList(gone))
	}
	if len(back) > 0 {
		parts = append(parts, fmt.Sprintf("restores %s (%s)", phrases.Counted(len(back), "original"), port.SomeNames(back)))
	}
	switch {
	case len(parts) > 0:
		return strings.Join(parts, ", and ")
	case len(r.set) == 0:
		return "it changed nothing"
	}
	return "no file changes"
}

// DataText names the data with its sizes: "/var/lib/app (1.2 MB)".
func (r *Return) DataText() string {
	var all []string
	data := slices.Concat(r.Data, r.Elsewhere)
	for _, d := range data[:min(len(data), maxStays)] {
		text := fmt.Sprintf("%s (%s)", host.Quoted(d.Path), d.Detail())
		if d.Few != "" {
			text += " because of " + d.Few
		}
		all = append(all, text)
	}
	if len(data) > maxStays {
		all = append(all, fmt.Sprintf("%d more", len(data)-maxStays))
	}
	return phrases.AndList(all)
}

// Detail formats the data's size, or explains why no size is known.
func (d Data) Detail() string {
	switch {
	case d.LeadsTo != "":
		return "a link to " + host.Quoted(d.LeadsTo)
	case d.Unseen != "":
		return "not read: " + d.Unseen
	}
	return phrases.BytesText(d.Size)
}

// maxStays limits how many of the accounts, lines and paths that an undo leaves behind are listed in a plan.
const maxStays = 10

// KeptData names the data that stays after the undo.
func (r *Return) KeptData() []port.Remain {
	if len(r.Data)+len(r.Elsewhere) == 0 || r.rules.Mode == Evict {
		return nil
	}
	return []port.Remain{{Name: r.DataText()}}
}

// Remains returns one sentence for each account, line or path that the undo keeps, apart from data.
func (r *Return) Remains() []string {
	var all []string
	for i, s := range r.Stays {
		if i == maxStays {
			all = append(all, fmt.Sprintf("%d more things stay that others use", len(r.Stays)-i))
			break
		}
		all = append(all, s.What+" stays, because "+s.Why)
	}
	return all
}

// MayRemain returns a warning about the directories that the undo keeps if a service writes to them while stopping, or "".
func (r *Return) MayRemain() string {
	open := slices.DeleteFunc(slices.Clone(r.Dirs), func(dir string) bool {
		holdsNoData := IsSystem(dir) || pathclass.IsPassing(dir) || pathclass.ToolNotes.Has(dir)
		return holdsNoData || r.inData(dir)
	})
	if len(open) == 0 || r.rules.Mode == Evict {
		return ""
	}
	return "if a service writes data into " + port.SomeNames(open) + " as it stops, that directory stays, and so does the account that owns it"
}
