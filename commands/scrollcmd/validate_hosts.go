package scrollcmd

import (
	"context"
	"errors"
	"slices"
	"strings"

	"golem/commands/command"
	"golem/commands/fleet"
	"golem/commands/fleet/hostlist"
	"golem/plan"
	"golem/scrolls"
)

// This file implements golem validate for the hosts of an inventory.

type hostResult struct {
	name   string
	scroll *scrolls.Scroll
	err    error
}

// selectHosts returns the hosts of --on, or else the inventory's hosts that may use the named scroll.
func (v *validator) selectHosts(ctx context.Context) ([]*fleet.Host, error) {
	if v.env.IsRemote() {
		return v.loader.SelectedHosts(ctx)
	}
	members, err := v.loader.HostsForScroll(ctx, v.env.Args.First())
	hosts := make([]*fleet.Host, len(members))
	for i, m := range members {
		hosts[i] = &fleet.Host{Name: m.Name, InventoryEntry: m}
	}
	return hosts, err
}

// A fleetValidation collects the results of all hosts.
type fleetValidation struct {
	doc          fleetValidationJSON
	results      []string // the distinct ones, in order
	byResult     map[string][]hostResult
	warnings     []*scrolls.Diagnostics
	seenWarnings map[string]bool
}

// validateHosts checks each host's scrolls, and prints each distinct result once, with the hosts that share it.
func (v *validator) validateHosts(ctx context.Context, hosts []*fleet.Host) error {
	if err := v.loader.BufferPipes(); err != nil {
		return err
	}
	hosts, err := v.loader.AssignScrolls(ctx, hosts, false)
	if err != nil {
		return v.printResult(nil, err)
	}
	all := &fleetValidation{byResult: map[string][]hostResult{}, seenWarnings: map[string]bool{}}
	all.doc.validationJSON = validationJSON{FormatVersion: plan.FormatVersion, Valid: true, Diagnostics: []scrolls.Told{}}
	all.doc.Notes = v.loader.InventoryNotes(hosts)
	for _, h := range hosts {
		if err := v.validateHost(ctx, h, all); err != nil {
			return err
		}
	}
	if all.doc.Valid {
		if err := v.writeOut(); err != nil {
			return err
		}
	}
	if err := v.printFleet(all); err != nil || all.doc.Valid {
		return err
	}
	return command.ExitFailure
}

// validateHost adds a host's results to all. It fails only for an interrupt.
func (v *validator) validateHost(ctx context.Context, h *fleet.Host, all *fleetValidation) error {
	var entries []validationJSON
	paths, pathErr := v.loader.ScrollPaths(h)
	loaded := map[string]*scrolls.Scroll{}
	for i, path := range paths {
		c := hostResult{name: h.Name, err: pathErr}
		if c.err == nil {
			c.scroll, c.err = v.loadOffline(ctx, h, path)
		}
		if loaded[path] = c.scroll; c.err == nil {
			c.err = v.conflictsOf(ctx, h, path, paths, loaded)
		}
		if errors.Is(c.err, context.Canceled) {
			return c.err
		}
		unknown := "data that only the host can tell"
		if c.err == nil && scrolls.CheckKey(path, v.loader.OfflineOptions(ctx, h.InventoryEntry)) != nil {
			unknown = "values that need the age key or the host"
		}
		if entries = append(entries, all.add(c, unknown)); len(paths) > 1 && c.err != nil {
			entries[i].Name = h.Scrolls[i].Name
		}
	}
	own := entries[0]
	if len(entries) > 1 {
		own = validationJSON{Valid: true, Diagnostics: []scrolls.Told{}, Scrolls: entries}
		for _, e := range entries {
			own.Valid, own.Diagnostics = own.Valid && e.Valid, append(own.Diagnostics, e.Diagnostics...)
		}
	}
	own.Host = h.Name
	all.doc.Hosts, all.doc.Valid = append(all.doc.Hosts, own), all.doc.Valid && own.Valid
	return nil
}

// conflictsOf compares the scroll at path with the host's other scrolls: the selected ones that are loaded already, and all that
// the command leaves out.
func (v *validator) conflictsOf(ctx context.Context, h *fleet.Host, path string, selected []string, loaded map[string]*scrolls.Scroll) error {
	if !hostlist.Has(h.InventoryEntry, path) {
		return nil
	}
	o := v.loader.OfflineOptions(ctx, h.InventoryEntry)
	o.Name = "" // --name would rename the others
	var all []*scrolls.Scroll
	for _, listed := range h.InventoryEntry.AllScrolls() {
		var s *scrolls.Scroll
		if at := slices.IndexFunc(selected, func(p string) bool { return scrolls.IsSameFile(p, listed) }); at >= 0 {
			s = loaded[selected[at]]
		} else {
			s, _ = scrolls.Load(listed, o) // its own mistakes are not this command's business
		}
		if s != nil {
			all = append(all, s)
		}
	}
	if found := scrolls.Conflicts(o.Kinds, all, func(s *scrolls.Scroll) bool { return s == loaded[path] }); found != nil {
		return found
	}
	return nil
}

// add records the result of one scroll for one host, and returns its JSON. unknown describes the values that the load lacks.
func (all *fleetValidation) add(c hostResult, unknown string) validationJSON {
	var warnings *scrolls.Diagnostics
	if c.err == nil {
		warnings = warningsOf(c.scroll, nil)
	}
	doc, own := &all.doc, newValidationJSON(c.scroll, warnings, c.err)
	own.FormatVersion = ""
	doc.Placeholders = slices.Compact(slices.Sorted(slices.Values(append(doc.Placeholders, own.Placeholders...))))
	var result string
	if c.err != nil {
		result = c.err.Error()
	} else {
		result = c.scroll.Name + ": " + summarizeScroll(c.scroll, unknown)
		c.scroll = &scrolls.Scroll{Name: c.scroll.Name}
	}
	if unseen := unseenWarnings(warnings, all.seenWarnings); unseen != nil {
		all.warnings, doc.Diagnostics = append(all.warnings, unseen), append(doc.Diagnostics, unseen.Told()...)
	}
	if all.byResult[result] == nil && c.err != nil {
		doc.Diagnostics = append(doc.Diagnostics, own.Diagnostics...)
	}
	if all.byResult[result] == nil {
		all.results = append(all.results, result)
	}
	all.byResult[result] = append(all.byResult[result], c)
	return own
}

func (v *validator) printFleet(all *fleetValidation) (err error) {
	if v.env.UI.JSON {
		return plan.WriteJSON(v.env.UI.Stdout, all.doc)
	}
	for _, w := range all.warnings {
		v.env.UI.PrintError(w)
	}
	for _, result := range all.results {
		err = errors.Join(err, v.printHostGroup(result, all.byResult[result]))
	}
	for _, note := range all.doc.Notes {
		err = errors.Join(err, v.env.UI.Printer().Say("%s", plan.Printable(note)))
	}
	return errors.Join(err, v.printPlaceholders(all.doc.Placeholders))
}

// unseenWarnings returns the warnings that are not in seen, or nil, and adds them to seen. warnings may be nil.
func unseenWarnings(warnings *scrolls.Diagnostics, seen map[string]bool) *scrolls.Diagnostics {
	if warnings == nil {
		return nil
	}
	unseen := &scrolls.Diagnostics{Files: warnings.Files}
	for _, w := range warnings.All {
		if !seen[w.Error()] {
			seen[w.Error()], unseen.All = true, append(unseen.All, w)
		}
	}
	if len(unseen.All) == 0 {
		return nil
	}
	return unseen
}

// A fleetValidationJSON is the output of golem validate --json for several hosts. It combines their diagnostics.
type fleetValidationJSON struct {
	validationJSON
	Hosts []validationJSON `json:"hosts"`
	Notes []string         `json:"notes,omitempty"`
}

// maxHostNames limits the host names listed in an "is valid for" message. A larger group is shown as a count.
const maxHostNames = 10

func (v *validator) printHostGroup(result string, group []hostResult) error {
	names := make([]string, len(group))
	for i, c := range group {
		names[i] = c.name
	}
	names = slices.Compact(names) // two scrolls of a host may have the same error
	hosts, first := strings.Join(names, ", "), group[0]
	if first.err != nil {
		v.env.UI.Warn("golem: ", "not valid for "+hosts+":")
		v.env.UI.PrintError(v.loader.AddHint(first.err))
		return nil
	}
	if len(names) > maxHostNames {
		hosts = plan.Count(len(names), "host", "hosts")
	}
	return v.env.UI.Printer().Say("%s", plan.Printable(first.scroll.Name+" is valid for "+hosts+strings.TrimPrefix(result, first.scroll.Name)+"."))
}
