package runcmd

import (
	"golem/commands/fleet"
	"golem/plan"
)

// showRestoreAdvice ends the output of an apply that has restored a database, if the host has found itself in an inventory.
// Under --on, the controller prints the advice.
func (r *runner) showRestoreAdvice() error {
	if r.env.Job != nil {
		return nil
	}
	out := r.env.UI.Printer()
	if r.env.UI.JSON {
		out = plan.NewPrinter(r.env.UI.Stderr, plan.Style{})
	}
	return r.env.UI.WarnIfPrintFailed(fleet.ShowRestoreAdvice(out, r.planner.loader.Inventory, []string{r.goal.inventoryEntry()}, nil))
}
