package plan

import (
	"fmt"
	"slices"
	"strings"

	"golem/plan/layout"
	"golem/reconcilers/port"
)

func (pl *planner) copyUpgradeDetails() {
	if pl.Lineage != port.UpgradeLineage {
		return
	}
	for _, leaf := range pl.plan.Leaves {
		for _, t := range leaf.Turns {
			pl.plan.Upgrade = t.Upgrade
		}
	}
}

// writeKeptBack writes the packages that an upgrade leaves as they are.
func (out *Printer) writeKeptBack(b *strings.Builder, u *port.Upgrade) {
	if u == nil {
		return
	}
	width := layout.ColumnWidth(u.KeptBack, func(k port.KeptBack) string { return k.Name })
	var lines []string
	for _, k := range u.KeptBack {
		text := Printable(fmt.Sprintf("stays %s, not %s: %s", k.Version, k.Available, k.Reason))
		lines = append(lines, "  "+out.width.LabeledText(layout.Pad(Printable(k.Name), width), text, 2))
	}
	layout.Section(b, out.Bold("Kept back"), lines)
}

// writeUpgradeNotices writes the units that an upgrade does not restart, followed by u.Notes. It also warns of a likely
// reboot, unless the plan already announces one.
func (out *Printer) writeUpgradeNotices(b *strings.Builder, u *port.Upgrade, isRebootAnnounced bool) {
	if u == nil {
		return
	}
	width := layout.ColumnWidth(u.NotRestarted, func(s port.NotRestarted) string { return s.Unit })
	var lines []string
	for _, s := range u.NotRestarted {
		lines = append(lines, "  "+out.width.LabeledText(layout.Pad(Printable(s.Unit), width), Printable(s.Reason), 2))
	}
	layout.Section(b, out.Bold("Not restarted"), lines)
	for _, note := range u.Notes {
		out.writeNote(b, note)
	}
	if u.RebootLikely && !isRebootAnnounced {
		out.writeAlert(b, "A reboot is likely, for "+port.SomeNames(slices.Clone(u.RebootFor))+".")
	}
}

// title returns the plan's subject, for its heading.
func (h *Head) title() string {
	switch {
	case h.Upgrade == nil:
		return h.Name
	case h.Upgrade.Back:
		return "rollback of an upgrade"
	}
	return "upgrade"
}

func emptyUpgradeSummary(u *port.Upgrade) string {
	switch n := len(u.KeptBack); {
	case u.Back:
		return "No changes. The upgrade is rolled back."
	case n > 0:
		return fmt.Sprintf("No changes. Nothing to upgrade; %s kept back.", Count(n, "package is", "packages are"))
	}
	return "No changes. Nothing to upgrade."
}
