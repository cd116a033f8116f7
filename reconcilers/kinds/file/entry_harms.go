package file

import (
	"context"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/file/edit"
	"golem/reconcilers/port"
	"golem/reconcilers/system/sshd"
	"golem/scrolls"
	"golem/state"
)

// entryHarms returns a harm for each entry of t that the file's program may not read as it is meant. The file has the given
// layers after t.
func entryHarms(t *port.Turn, layers []state.Layer, file *host.Node) (all []port.Harm) {
	var at index
	for _, g := range t.Set {
		if g.Kind != EntryKind.Name || file.Type != host.File {
			continue
		}
		i := at.of(g.Key, layers)
		if i < 0 {
			continue
		}
		harm := edit.Misapplied(&layers[i], file.Data)
		if t.CreatesOrChanges(g.Key) {
			harm = edit.Doubt(&layers[i])
		}
		if harm != nil {
			all = append(all, *harm)
		}
	}
	return all
}

// harmsOfEntries returns the harms of the entries that t changes or keeps. A plan has none for a missing file that an earlier
// package or command may bring, since only that file can show what its program reads.
func harmsOfEntries(w *port.World, t *port.Turn) []port.Harm {
	if t.Step.After == nil {
		return nil
	}
	harms := entryHarms(t, t.Step.After.Layers, &t.Replacement.To)
	isMissing := t.Replacement.From.Type == host.Absent && !slices.ContainsFunc(glyphsIn(t.Step.After), declaresContent)
	if len(harms) == 0 || !isMissing || w.Applying {
		return harms
	}
	if w.AfterPrograms || port.PackagesThatMayBring(w, t.Resource, false) != "" {
		return nil
	}
	return harms
}

// oldSSHHarms returns the harm of a new or changed entry whose value the host's OpenSSH is too old to read.
func oldSSHHarms(w *port.World, t *port.Turn, g *scrolls.Glyph) []port.Harm {
	if g.Kind != EntryKind.Name || !t.CreatesOrChanges(g.Key) {
		return nil
	}
	wish := edit.EntrySetting(g.Attrs)
	program := map[string]string{"ssh": "/usr/bin/ssh", "sshd": "/usr/sbin/sshd"}[wish.Dialect]
	if !wish.MisreadByOldSSH() || !sshd.IsOlderThan(context.Background(), w.Host, program, 8, 7) {
		return nil
	}
	return []port.Harm{{
		What:  "this host's " + wish.Dialect + " is older than OpenSSH 8.7, and would read another value",
		Where: `choose a value without "#", quotes, and backslashes that need an escape`,
	}}
}

func declaresContent(g *scrolls.Glyph) bool { return kindOf(g).IsBase() }
