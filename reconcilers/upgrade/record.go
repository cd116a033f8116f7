package upgrade

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"

	"golem/reconcilers/host/replace"
	"golem/reconcilers/kinds/apt/txn"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/system/grub"
	"golem/scrolls"
	"golem/state"
)

// A Record describes an upgrade or rollback. The journal stores it as undo data, and again in the list of upgrades that
// can still be rolled back.
type Record struct {
	// Number identifies the upgrade by its journal step. It is set only for a finished upgrade, and for its rollback.
	Number   int64     `json:"number,omitempty"`
	Native   string    `json:"native"` // the host's architecture
	Packages []Package `json:"packages"`
	// UnusedKernels are the packages purged before the upgrade. Their files are not saved, and are never restored.
	UnusedKernels []Package `json:"unused_kernels,omitempty"`
	// Unconfigured holds the version of each package that was unpacked but not configured before the upgrade.
	Unconfigured map[string]string `json:"unconfigured,omitempty"`
	// Settings are the host's upgrade settings at the time of the run.
	Settings scrolls.UpgradeSettings `json:"settings,omitzero"`
	// Back is set for a rollback.
	Back bool `json:"back,omitempty"`
	// Converts describes the data that new server versions may convert, with its location.
	Converts []string `json:"converts,omitempty"`
	// Checkpoints lists the packages whose data gets a checkpoint.
	Checkpoints []string `json:"checkpoints,omitempty"`
	// WayBack is set for a rollback that leaves such data as it is. It tells how to restore the data first.
	WayBack string `json:"way_back,omitempty"`
	// Undone lists the packages that golem has rolled back by itself, while others had to keep their new version.
	Undone []string `json:"undone,omitempty"`
	// Unwatched is the reason that golem could not record apt's changes, or "".
	Unwatched string `json:"unwatched,omitempty"`
	// GRUB describes where GRUB is installed. It is nil if GRUB cannot be rolled back; GRUBStays then holds the reason.
	GRUB      *grub.Setup `json:"grub,omitempty"`
	GRUBStays string      `json:"grub_stays,omitempty"`

	// Boot is the boot ID before the first change, and Ran lists the units that were running then.
	Boot string   `json:"boot,omitempty"`
	Ran  []string `json:"ran,omitempty"`
	// Daemons are the services that had a process before the first change.
	Daemons []string `json:"daemons,omitempty"`
	// Suspects maps each unit or check to the packages to blame if it fails. It is nil before golem 1.2.0.
	Suspects map[string][]string `json:"suspects,omitzero"`
	// The following fields are set only for a finished upgrade: the paths that had diversions at its end, the
	// services that it restarted, and its Unix time.
	Diverted  []string `json:"diverted,omitempty"`
	Restarted []string `json:"restarted,omitempty"`
	At        int64    `json:"at,omitempty"`
	// Beneath holds the files that glyphs had modified, as the old package versions shipped them.
	Beneath []replace.PathNode `json:"beneath,omitempty"`
}

// A Package is the version change of one package. An empty version means not installed.
type Package struct {
	Name string `json:"name"`
	From string `json:"from,omitempty"`
	To   string `json:"to,omitempty"`
}

func (p Package) op() state.Op {
	switch {
	case p.From == "":
		return state.Install
	case p.To == "":
		return state.Remove
	}
	return state.Replace
}

func (p Package) pinned() string { return p.Name + "=" + p.To }

// change returns the package's line in a plan.
func (p Package) change() port.Change {
	version := func(v string) any {
		if v == "" {
			return nil
		}
		return map[string]any{"status": dpkg.Installed, "version": v}
	}
	c := port.Change{Key: txn.KeyOf(p.Name), Kind: txn.KindName, Op: p.op(), Before: version(p.From), After: version(p.To)}
	switch {
	case p.From == "":
		c.Effect, c.Reason = "install", p.To
	case p.To == "":
		c.Effect, c.Reason = "remove", p.From
	case dpkg.CompareVersions(p.To, p.From) < 0:
		c.Effect, c.Reason = "downgrade", p.From+" → "+p.To
	default:
		c.Effect, c.Reason = "upgrade", p.From+" → "+p.To
	}
	return c
}

// VersionBefore returns the version that the package of a key has before the change, or "" if r does not change that package.
func (r *Record) VersionBefore(key scrolls.Key) string {
	if at := slices.IndexFunc(r.Packages, func(p Package) bool { return txn.KeyOf(p.Name) == key }); at >= 0 {
		return r.Packages[at].From
	}
	return ""
}

// Names lists the packages.
func (r *Record) Names() []string { return namesOf(r.Packages) }

func namesOf(packages []Package) []string {
	all := make([]string, len(packages))
	for i, p := range packages {
		all[i] = p.Name
	}
	return all
}

// RecordOf decodes the upgrade or rollback that the journal entry s describes.
func RecordOf(s *state.Step) (r Record, err error) {
	if err := json.Unmarshal(s.Inverse, &r); err != nil {
		return r, fmt.Errorf("read the record of an upgrade: %w", err)
	}
	return r, nil
}

// Parts returns one report entry per package, with a key like "apt:nginx". The journal does not store these entries,
// because a scroll may declare a glyph with the same key.
func (r *Record) Parts() []state.StepGlyph {
	all := make([]state.StepGlyph, len(r.Packages)+len(r.UnusedKernels))
	for i, p := range slices.Concat(r.Packages, r.UnusedKernels) {
		c := p.change()
		all[i] = state.StepGlyph{Op: c.Op, Key: c.Key, Leaf: leaf, Changed: true, Reason: c.Reason}
	}
	return all
}

// InLedger returns the upgrades that can still be rolled back, oldest first.
func InLedger(ledger map[string]*state.Entry) ([]Record, error) {
	var all []Record
	for _, e := range ledger {
		if e == nil || e.Sort != port.UpgradeSort {
			continue
		}
		var r Record
		if err := json.Unmarshal(e.Body, &r); err != nil {
			return nil, fmt.Errorf("read the record of upgrade %s: %w", e.Resource, err)
		}
		all = append(all, r)
	}
	slices.SortFunc(all, func(a, b Record) int { return cmp.Compare(a.Number, b.Number) })
	return all, nil
}

// setLedger adds an upgrade to the journal's list of those that can be rolled back, or removes it if r is nil.
func setLedger(t *port.Turn, w *port.World, number int64, r *Record) {
	port.SetLedgerEntry(t, w, port.UpgradeSort, strconv.FormatInt(number, 10), r)
}

// Repeats reports whether r installs again all the versions that the given rolled-back upgrade had installed. Packages
// that were upgraded in between are ignored.
func (r *Record) Repeats(undone Record, upgradedSince map[string]bool) bool {
	repeats := false
	for _, p := range undone.Packages {
		if p.To == "" || upgradedSince[p.Name] {
			continue
		}
		if !slices.ContainsFunc(r.Packages, func(now Package) bool { return now.pinned() == p.pinned() }) {
			return false
		}
		repeats = true
	}
	return repeats
}
