package plan

import (
	"fmt"
	"slices"
	"strings"

	"golem/plan/internal/layout"
	"golem/reconcilers/port"
)

// tellUpgrade takes in what the turn of an upgrade tells beside its changes.
func (m *maker) tellUpgrade() {
	if m.Lineage != port.UpgradeLineage {
		return
	}
	for _, leaf := range m.plan.Leaves {
		for _, t := range leaf.Turns {
			m.plan.Upgrade = t.Upgrade
		}
	}
}

// keptBack writes the packages that an upgrade leaves as they are.
func (out *Printer) keptBack(b *strings.Builder, u *port.Upgrade) {
	if u == nil {
		return
	}
	width := layout.Column(u.KeptBack, func(k port.KeptBack) string { return k.Name })
	var lines []string
	for _, k := range u.KeptBack {
		text := Printable(fmt.Sprintf("stays %s, not %s: %s", k.Version, k.Available, k.Reason))
		lines = append(lines, "  "+out.width.Beside(layout.Pad(Printable(k.Name), width), text, 2))
	}
	layout.Section(b, out.Bold("Kept back"), lines)
}

// upgradeNotes writes what follows an upgrade. isTold reports that the plan says elsewhere that the host will reboot.
func (out *Printer) upgradeNotes(b *strings.Builder, u *port.Upgrade, isTold bool) {
	if u == nil {
		return
	}
	width := layout.Column(u.NotRestarted, func(s port.NotRestarted) string { return s.Unit })
	var lines []string
	for _, s := range u.NotRestarted {
		lines = append(lines, "  "+out.width.Beside(layout.Pad(Printable(s.Unit), width), Printable(s.Reason), 2))
	}
	layout.Section(b, out.Bold("Not restarted"), lines)
	for _, note := range u.Notes {
		fmt.Fprintf(b, "\n%s\n", out.width.Wrapped(Printable(note)))
	}
	if u.RebootLikely && !isTold {
		fmt.Fprintf(b, "\n%s\n", out.Warn(out.width.Wrapped(Printable("A reboot is likely, for "+port.SomeNames(slices.Clone(u.RebootFor))+"."))))
	}
}

// title names what a plan is about, for its heading.
func (h *Head) title() string {
	switch {
	case h.Upgrade == nil:
		return h.Name
	case h.Upgrade.Back:
		return "rollback of an upgrade"
	}
	return "upgrade"
}

// noUpgrade is the verdict of an upgrade with nothing to do.
func noUpgrade(u *port.Upgrade) string {
	switch n := len(u.KeptBack); {
	case u.Back:
		return "No changes. The upgrade is rolled back."
	case n > 0:
		return fmt.Sprintf("No changes. Nothing to upgrade; %s kept back.", Count(n, "package is", "packages are"))
	}
	return "No changes. Nothing to upgrade."
}
