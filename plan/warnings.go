package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/facts"
	"golem/scrolls"
)

// A Warning reports something that may not work as intended, like a sensitive value that every user can read.
type Warning struct {
	Leaf     string `json:"leaf"` // "" if the warning is not about a glyph
	Key      string `json:"key"`  // a glyph's key, a data block's name, a variable file, FILE:LINE or "inventory"
	Argument string `json:"argument"`
	Message  string `json:"message"`
}

// warnOfSelfMoves warns of glyphs whose moved_from is their own key.
func (pl *planner) warnOfSelfMoves() {
	for _, leaf := range pl.Scroll.Leaves {
		for _, g := range leaf.Glyphs {
			if g.MovedFrom == g.Key {
				pl.plan.Warnings = append(pl.plan.Warnings, Warning{
					Leaf: leaf.Path, Key: string(g.Key), Argument: "moved_from",
					Message: `"moved_from" is the glyph's own key, and has no effect. Write the key that it had before, or remove the argument.`,
				})
			}
		}
	}
}

// warnOfMissingInventory warns if the last apply found this host in an inventory, and this run does not.
func (pl *planner) warnOfMissingInventory() {
	if name := pl.Scroll.LostEntry; name != "" {
		pl.plan.Warnings = append(pl.plan.Warnings, Warning{Key: "inventory", Message: validUTF8(fmt.Sprintf(
			"The last apply had the inventory's entry %q, and this run has none: its groups and variables are missing. "+
				"If that is meant, pass --inventory none.", name))})
	}
}

// warnOfNewSecrets warns that generated secrets are about to change. It does so when the journal seems lost: the scroll
// has no revision, yet one of its resources is labelled as created by golem.
func (pl *planner) warnOfNewSecrets() {
	if known := pl.Snapshot.Lineages[pl.Lineage]; known != nil && known.Revision > 0 {
		return
	}
	var marked scrolls.Key
	for _, leaf := range pl.plan.Leaves {
		for _, t := range leaf.Turns {
			if t.Marked && len(t.Set) > 0 {
				marked = cmp.Or(marked, t.Set[0].Key)
			}
		}
	}
	for _, d := range pl.Scroll.Data {
		if marked != "" && d.Glyph.Kind == facts.SecretKind {
			pl.plan.Warnings = append(pl.plan.Warnings, Warning{Key: d.Name, Argument: "id", Message: fmt.Sprintf(
				"%s has golem's mark, but the journal does not know this scroll. If the journal was lost, this run sets "+
					"a new secret. To keep the old one, run golem state restore FILE or golem state key import FILE first.", validUTF8(string(marked)))})
		}
	}
}

// warnOfNewMachineID warns of a change to the id of a running system, whichever glyph or undo makes it.
func (pl *planner) warnOfNewMachineID() {
	const file = "/etc/machine-id"
	for _, leaf := range pl.plan.Leaves {
		for _, t := range leaf.Turns {
			if t.Resource != file || !t.Acts || !pl.World.Host.Systemd() {
				continue
			}
			was, _ := host.NodeIn(t.Seen)
			if next, _ := host.NodeIn(t.Leaves); !was.SameContent(next) {
				pl.plan.Warnings = append(pl.plan.Warnings, Warning{Leaf: leaf.Path, Key: "file:" + file, Message: "This changes the machine id of a running system. " +
					"journalctl then finds no logs until a reboot, and golem needs golem state rebind. To empty the id only in a build, write overwrite = !host.booted."})
			}
		}
	}
}

// warnOfDefaultServers shows the warnings of each data block "nginx" whose file the plan changes.
func (pl *planner) warnOfDefaultServers() {
	for _, d := range pl.Scroll.Data {
		if d.Glyph.Kind != facts.NginxKind || d.Values["warning"] == "" {
			continue
		}
		key := scrolls.MakeKey("file", d.Values["path"])
		writesFile := func(t *port.Turn) bool {
			return t.Acts && slices.ContainsFunc(t.Set, func(g *scrolls.Glyph) bool { return g.Key == key })
		}
		for _, leaf := range pl.plan.Leaves {
			if !slices.ContainsFunc(leaf.Turns, writesFile) {
				continue
			}
			for message := range strings.SplitSeq(d.Values["warning"], "\n") {
				pl.plan.Warnings = append(pl.plan.Warnings, Warning{leaf.Path, string(key), "path", validUTF8(message)})
			}
		}
	}
}

// warnOfExposedSecrets warns of sensitive arguments that other users could read after the run, and collects the turns'
// own warnings. Each kind declares where its arguments are visible (scrolls.Attr.Exposed).
func (pl *planner) warnOfExposedSecrets() {
	pl.warnedAttrs = map[string]bool{}
	for _, d := range pl.Scroll.Data {
		if slices.Contains(d.Glyph.Withheld, "run") {
			pl.warnOfPrivateValue(Warning{Key: d.Name, Argument: "run"}, "every user of the host can read it in "+scrolls.InArguments)
		}
	}
	for _, leaf := range pl.plan.Leaves {
		for _, t := range leaf.Turns {
			pl.addTurnWarnings(leaf.Path, t)
			for _, g := range glyphsExposedBy(t) {
				pl.warnOfPrivateFileData(leaf.Path, g)
			}
		}
	}
	for _, t := range pl.plan.Wave {
		pl.addTurnWarnings(t.Leaf, t)
	}
	for _, d := range pl.plan.Due {
		if d.Effect != nil && d.Effect.Unit == "" { // the trigger does not act on a unit; it may rerun a command glyph
			pl.warnOfPrivateFileData(d.Leaf, d.Glyph)
		}
	}
}

// addTurnWarnings copies t's warnings to the plan. If t changes no glyph, it copies only the warnings marked Standing.
func (pl *planner) addTurnWarnings(leaf string, t *port.Turn) {
	for _, w := range t.Warnings {
		key := w.Key
		switch {
		case t.Step != nil && len(t.Step.Glyphs) > 0:
			key = cmp.Or(key, t.Step.Glyphs[0].Key)
		case w.Standing && len(t.Set) > 0:
			key = cmp.Or(key, t.Set[0].Key)
		default:
			continue
		}
		pl.plan.Warnings = append(pl.plan.Warnings, Warning{leaf, string(key), w.Argument, validUTF8(pl.plan.secrets.Redact(w.Message, key))})
	}
}

// glyphsExposedBy returns the glyphs that t writes.
func glyphsExposedBy(t *port.Turn) (all []*scrolls.Glyph) {
	if t.Step == nil {
		return nil
	}
	for _, part := range t.Step.Glyphs {
		if part.New != nil {
			all = append(all, part.New)
		}
	}
	return all
}

// warnOfPrivateFileData warns if data from a file that is not world-readable ends up in a key or in a public
// place. A value that is marked sensitive never reaches those places.
func (pl *planner) warnOfPrivateFileData(leaf string, g *scrolls.Glyph) {
	for _, attr := range g.Withheld {
		var where string
		switch {
		case !slices.Contains(g.Secret, attr):
			where = "it is part of the key, which golem prints"
		case attr == "env" && (g.Kind == "process" || g.Kind == "container"):
			where = "every user of the host can read this environment"
		case publicPlaceOf(g, attr) != "":
			where = "every user of the host can read it in " + publicPlaceOf(g, attr)
		default:
			continue
		}
		pl.warnOfPrivateValue(Warning{Leaf: leaf, Key: string(g.Key), Argument: attr}, where)
	}
}

func (pl *planner) warnOfPrivateValue(w Warning, where string) {
	if id := w.Key + "\x00" + w.Argument; !pl.warnedAttrs[id] {
		pl.warnedAttrs[id] = true
		w.Message = fmt.Sprintf(
			"%q comes from a file that not everybody may read, but %s. Wrap the value in sensitive(), or in nonsensitive() if it is no secret.", w.Argument, where)
		pl.plan.Warnings = append(pl.plan.Warnings, w)
	}
}
