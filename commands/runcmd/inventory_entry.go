package runcmd

import (
	"fmt"

	"golem/apply"
	"golem/commands/command"
	"golem/internal/phrases"
	"golem/reconcilers/system/facts"
	"golem/scrolls"
	"golem/state"
)

// A scroll may depend on its host's inventory entry, so applying it without the entry could remove a lot. The journal
// therefore records the entry that each scroll was last applied with.

// detectLostEntry sets scroll.LostEntry if the scroll was last applied with an inventory entry for this host, but is
// now loaded without one. The plan then warns. --inventory none turns this off.
func detectLostEntry(env *command.Env, scroll *scrolls.Scroll) (err error) {
	if scroll == nil || scroll.Entry != "" || env.Global.Inventory == command.NoInventory {
		return nil
	}
	scroll.LostEntry, err = env.ReadRow(state.EntryRow.Of(scroll.Name))
	return err
}

// checkLostEntry refuses a local --auto-approve run if the host's inventory entry is gone: nobody would see a warning.
func (r *runner) checkLostEntry(scroll *scrolls.Scroll) error {
	if scroll == nil || scroll.LostEntry == "" {
		return nil
	}
	r.cache.stopTracing() // a cached plan would skip this check
	if r.env.Job != nil || !r.opts.autoApprove {
		return nil
	}
	why, advice := "this run finds no inventory", "name it with --inventory FILE"
	if inventory := r.planner.loader.Inventory; inventory != nil {
		why = inventory.Path + " has none for this host"
		advice = fmt.Sprintf("call the entry %q, or apply once with --on", facts.Hostname(r.env.Host))
	}
	return phrases.WithHint(fmt.Sprintf("apply %s: the last apply had the inventory's entry %q, and %s; nothing was changed",
		scroll.Name, scroll.LostEntry, why), advice+"; if the host is to have no entry, pass --inventory none")
}

// inventoryEntry returns the host's name in the inventory that the scroll was loaded with, or "".
func (g goal) inventoryEntry() string {
	if scroll := g.desiredScroll(); scroll != nil {
		return scroll.Entry
	}
	return ""
}

// recordEntryAfterRun journals the host's inventory name after an apply or destroy. approval.approve records the name
// too, but is not called for an empty plan, and the hostname may have changed since. A run without an inventory name
// clears the recorded one, provided that the run was complete and either made changes or used --inventory none.
func recordEntryAfterRun(env *command.Env, journal *state.Journal, g goal, report *apply.Report) error {
	if report.Plan == nil || (g.command != "apply" && g.command != "destroy") {
		return nil
	}
	isDeliberate := report.Ran() || env.Global.Inventory == command.NoInventory
	isWhole := (!report.Partial() || report.IsOnlyNotInEffect()) && report.Plan.LeftOut == nil
	if g.inventoryEntry() == "" && !(isDeliberate && isWhole) {
		return nil
	}
	err := recordEntry(env, journal, g.lineage, g.inventoryEntry())
	if err != nil && report.Ran() {
		return &apply.TouchedError{Err: err}
	}
	return err
}

// recordEntry journals this host's inventory name (entry) under the scroll's name. A non-empty inventory name is also
// stored under the hostname. Unchanged rows are not rewritten.
func recordEntry(env *command.Env, journal *state.Journal, lineage, entry string) error {
	rows := map[state.Row]string{state.EntryRow.Of(lineage): entry}
	if entry != "" {
		rows[state.AliasRow(facts.Hostname(env.Host))] = entry
	}
	for row, value := range rows {
		was, err := row.Text(journal)
		if err == nil && was != value {
			err = journal.Do(func(tx *state.Tx) error { return row.SetText(tx, value) })
		}
		if err != nil {
			return fmt.Errorf("journal the inventory's entry: %w", err)
		}
	}
	return nil
}
