package file

import (
	"encoding/json"
	"fmt"
	"slices"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/state"
)

// Rank is a part of the port.ResourceType: a directory that contains a user's home is cleaned up after that user is removed.
func (Reconciler) Rank(t *port.Turn, cleanup []*port.Turn) int {
	if slices.ContainsFunc(cleanup, func(o *port.Turn) bool {
		home := port.Homes().MadeHomeBefore(o)
		return home != "" && host.Beneath(home, t.Resource)
	}) {
		return port.RankAboveHome
	}
	return port.RankPath
}

const packageDirsTitle = "Directories that packages created"

// titleOf returns the plan's heading for a directory that no glyph declares, and that golem or a package created.
func titleOf(t *port.Turn) string {
	for i := 0; t.Step != nil && i < len(t.Step.Ledger); i++ {
		body, ok := port.ReadLedger(t.Step.Ledger[i].Before)
		fromPackage := ok && !body.Made && body.BroughtBy != ""
		if fromPackage && t.Step.Ledger[i].Resource == t.Resource {
			return packageDirsTitle
		}
	}
	return "Parent directories golem created"
}

// TellByProduct is a part of the port.ResourceType. It describes for the plan whether an automatically created parent
// directory is removed, kept, or given another owner.
func (Reconciler) TellByProduct(t *port.Turn) *port.ByProduct {
	if left, ok := t.Work.(stays); ok {
		isMinor := titleOf(t) == packageDirsTitle && left.obstacle != ""
		return &port.ByProduct{Title: titleOf(t), Name: t.Resource, Op: state.Noop, Why: left.why, Obstacle: left.obstacle, IsMinor: isMinor}
	}
	if !t.Acts {
		return nil
	}
	product := &port.ByProduct{Title: titleOf(t), Name: t.Resource, Op: state.Replace, Why: "gets the owner of the directory above it"}
	if t.Replacement != nil && t.Replacement.To.Type == host.Absent {
		product.Op, product.Why = state.Remove, ""
	}
	return product
}

// ShowFound is a part of the port.ResourceType. It returns the path's state from before golem, without size, hash and link
// target if a glyph on the path is sensitive.
func (Reconciler) ShowFound(rec *state.Record) json.RawMessage {
	var n host.Node
	if !slices.ContainsFunc(rec.Layers, func(l state.Layer) bool { return port.Secret(l.Glyph) }) || json.Unmarshal(rec.Found, &n) != nil {
		return rec.Found
	}
	n.Size, n.Hash, n.Blob, n.Target = 0, "", "", ""
	return host.Encode(n)
}

// TellFound is a part of the port.ResourceType. It describes the path's state from before golem, like "a link → /etc/motd".
func (Reconciler) TellFound(found json.RawMessage) string {
	var n host.Node
	if json.Unmarshal(found, &n) != nil {
		return "something this golem cannot read"
	}
	owner := fmt.Sprintf("%d:%d", n.UID, n.GID)
	switch {
	case n.Type == host.Absent:
		return "nothing"
	case n.Type == host.Link && len(n.Target) == 0:
		return "a link"
	case n.Type == host.Link:
		return "a link → " + host.Quoted(string(n.Target))
	case n.Type == host.File && n.Hash != "":
		return fmt.Sprintf("a file, %s, sha256 %s, %04o %s", phrases.BytesText(n.Size), host.ShortHash(n.Hash), n.Mode, owner)
	}
	return fmt.Sprintf("a %s, %04o %s", n.Type, n.Mode, owner)
}
