package commands

import (
	"fmt"

	"golem/apply"
	"golem/plan"
	"golem/reconcilers/facts"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// aliasMeta begins the name under which the journal has the inventory's name for a hostname. A clone with a new hostname has none.
const aliasMeta = "alias:"

// localMember returns this host's entry in the inventory: that of its hostname, or else the one that --on last applied here.
func (s *session) localMember(hostname string) *scrolls.Member {
	if m := s.inventory.Member(hostname); m != nil || s.inventory == nil {
		return m
	}
	alias, err := s.journalMeta(aliasMeta + hostname)
	if err != nil { // a command that needs the journal reports that itself
		return nil
	}
	return s.inventory.Member(alias)
}

func (s *session) journalMeta(name string) (value string, err error) {
	err = s.reading(func(r *state.Reader) error {
		value, err = r.Meta(name)
		return err
	})
	return value, err
}

// checkEntry makes the plan warn if a scroll has lost the inventory entry of its last apply. It refuses a local run that nobody
// watches, which would remove all that depends on the entry.
func (s *session) checkEntry(scroll *scrolls.Scroll) error {
	if scroll == nil || scroll.Entry != "" || s.String("inventory") == noInventory {
		return nil
	}
	last, err := s.journalMeta(state.EntryMeta + scroll.Name)
	if err != nil || last == "" {
		return err
	}
	scroll.LostEntry = last
	s.stopWatching() // a remembered plan would skip this check
	if s.job != nil || !s.Bool("auto-approve") {
		return nil
	}
	why, cure := "this run finds no inventory", "name it with --inventory FILE"
	if s.inventory != nil {
		why, cure = s.inventory.Path+" has none for this host", fmt.Sprintf("call the entry %q, or apply once with --on", facts.Hostname(s.host))
	}
	return port.WithHint(fmt.Sprintf("apply %s: the last apply had the inventory's entry %q, and %s; nothing was changed", scroll.Name, last, why),
		cure+"; if the host is to have no entry, pass --inventory none")
}

// entry returns the inventory entry of the goal's scroll; "" for none.
func (g goal) entry() string {
	if scroll := g.wanted(); scroll != nil {
		return scroll.Entry
	}
	return ""
}

// notingEntry makes an approval journal the run's inventory entry, so that a crash does not lose it.
func (s *session) notingEntry(journal *state.Journal, g goal, approve func(*plan.Plan) (bool, error)) func(*plan.Plan) (bool, error) {
	return func(p *plan.Plan) (bool, error) {
		yes, err := approve(p)
		if yes && err == nil && g.entry() != "" {
			err = s.noteEntry(journal, g.lineage, g.entry())
		}
		return yes && err == nil, err
	}
}

// noteEntryAfter journals the entry of an apply or destroy that has ended: it may have had nothing to approve, or have changed the
// hostname. It forgets the last entry only if somebody has approved the whole scroll without one.
func (s *session) noteEntryAfter(journal *state.Journal, g goal, report *apply.Report) error {
	if report.Plan == nil || (g.command != "apply" && g.command != "destroy") {
		return nil
	}
	isMeant := report.Ran() || s.String("inventory") == noInventory
	isWhole := !report.Partial() && report.Plan.LeftOut == nil
	if g.entry() == "" && !(isMeant && isWhole) {
		return nil
	}
	err := s.noteEntry(journal, g.lineage, g.entry())
	if err != nil && report.Ran() {
		return &apply.TouchedError{Err: err}
	}
	return err
}

// noteEntry writes to the journal only if the entry is another than before.
func (s *session) noteEntry(journal *state.Journal, lineage, entry string) error {
	notes := map[string]string{state.EntryMeta + lineage: entry}
	if entry != "" {
		notes[aliasMeta+facts.Hostname(s.host)] = entry
	}
	for name, value := range notes {
		was, err := journal.Meta(name)
		if err == nil && was != value {
			err = journal.Do(func(tx *state.Tx) error { return tx.SetMeta(name, value) })
		}
		if err != nil {
			return fmt.Errorf("journal the inventory's entry: %w", err)
		}
	}
	return nil
}
