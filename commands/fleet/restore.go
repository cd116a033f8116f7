package fleet

import (
	"errors"
	"slices"
	"strings"

	"golem/plan"
	"golem/reconcilers/host"
	"golem/scrolls"
)

// ShowRestoreAdvice names the hosts of the inventory that need a host whose database was restored, with the commands that migrate
// that database again. restored has the names of such hosts, and connectionFlags the flags to repeat after --on.
func ShowRestoreAdvice(out *plan.Printer, inventory *scrolls.Inventory, restored, connectionFlags []string) error {
	dependents := hostsThatNeed(inventory, restored)
	if len(dependents) == 0 {
		return nil
	}
	from := plan.Printable(strings.Join(restored, ", "))
	on := plan.Printable(host.CommandText(slices.Concat([]string{"golem", "--on", strings.Join(dependents, ",")}, connectionFlags)))
	return errors.Join(
		out.Printf("\n"),
		out.Say("The restored database may be older than the last migration. These hosts need %s: %s. To migrate again, run:",
			from, plan.Printable(strings.Join(dependents, ", "))),
		out.Printf("  %s restic migrate-again\n  %[1]s apply\n", on),
	)
}

// hostsThatNeed returns the other hosts whose `needs` names a group of one of the needed hosts. inventory may be nil.
func hostsThatNeed(inventory *scrolls.Inventory, needed []string) (names []string) {
	if inventory == nil {
		return nil
	}
	var groups []string
	for _, m := range inventory.Hosts {
		if slices.Contains(needed, m.Name) {
			groups = append(groups, m.Groups...)
		}
	}
	for _, m := range inventory.Hosts {
		needsOne := slices.ContainsFunc(m.Rollout.Needs, func(group string) bool { return slices.Contains(groups, group) })
		if needsOne && !slices.Contains(needed, m.Name) {
			names = append(names, m.Name)
		}
	}
	return names
}

// showRestoreAdvice ends the output of a command that has restored a database. Beside JSON, it writes to standard error.
func (f *Fleet) showRestoreAdvice() {
	var restored []string
	for _, t := range f.targets {
		if o := t.lastOutcome(); o != nil && o.RestoredDatabase && t.InventoryEntry != nil {
			restored = append(restored, t.InventoryEntry.Name)
		}
	}
	out := f.Screen.Printer()
	if f.Command.Format == JSON {
		out = plan.NewPrinter(f.Screen.Err, plan.Style{})
	}
	f.warnOfOutputError(ShowRestoreAdvice(out, f.Inventory, restored, f.ConnectionFlags))
}
