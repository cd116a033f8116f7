package upgrade

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golem/internal/phrases"
	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/kinds/apt/migration"
	"golem/reconcilers/kinds/apt/txn"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/scrolls"
	"golem/state"
)

// An upgrade takes the checkpoints that the scrolls declare for its packages, and those of the data that golem finds. They belong
// to the history of upgrades, and each names the version that can read its data (docs/design/checkpoints.md).

const noCheckpointHint = "mend that, or upgrade it without a way back: apply " + checkpoint.OptOut +
	" in its apt block, or run golem upgrade --no-checkpoint"

// DataSets implements port.UpgradeWork.
func (k *work) DataSets() []*port.DataSet { return k.sets }

// planCheckpoints sets k.sets. It leaves out each package whose data cannot be copied, so that the others are still upgraded.
func (k *work) planCheckpoints(ctx context.Context, w *port.World, c *chooser) error {
	k.sets = nil
	var surveyed []*checkpoint.Checkpoint
	for _, p := range c.packages {
		g, installed := migration.GlyphOf(w, p.Name), c.db.Packages[p.Name]
		risk := migration.RiskOf(w, migration.Update(p), installed, g != nil, k.wish.Settings.ConvertsData)
		isNamed := g != nil && checkpoint.IsWanted(w, g)
		if p.op() != state.Replace || (!isNamed && !risk.CopiesFound(w)) {
			continue
		}
		if w.Host.UID != 0 {
			k.addMessage("golem takes a checkpoint of %s first. Only root sees its size.", p.Name)
			continue
		}
		var set port.DataSet
		var err error
		if isNamed {
			set, err = migration.DataOf(w, g, installed)
		} else {
			set, err = risk.FoundData(w, "", installed)
		}
		if err != nil {
			return err
		}
		set.Key = txn.KeyOf(p.Name) // the glyph may name a virtual package
		if surveyed, err = surveyBeside(ctx, k.openStore(w), set, surveyed); err != nil {
			if err := c.leaveOutUncopyable(p, err); err != nil {
				return err
			}
			return k.planCheckpoints(ctx, w, c)
		}
		k.sets = append(k.sets, &set)
	}
	return nil
}

// surveyBeside appends the checkpoint of a set to others. It fails if the data is missing, or if there is no room for all.
func surveyBeside(ctx context.Context, store checkpoint.Store, set port.DataSet, others []*checkpoint.Checkpoint) ([]*checkpoint.Checkpoint, error) {
	c, err := store.Survey(ctx, set)
	if err != nil {
		return nil, err
	}
	for _, p := range c.Parts {
		if p.Database != "" && p.Bytes < 0 {
			return nil, fmt.Errorf("this host has no %s", p.Database)
		}
	}
	return append(others, c), store.CheckRoomFor(append(others, c)...)
}

func (c *chooser) leaveOutUncopyable(p Package, cause error) error {
	for _, version := range append(c.newer(p.Name), p.To) {
		c.block(p.Name, version, "golem cannot take its checkpoint: "+cause.Error())
	}
	c.uncopyable = append(c.uncopyable, phrases.WrapWithHint(fmt.Errorf("%s is left out, because golem cannot take its checkpoint: %w", p.Name, cause), noCheckpointHint))
	err := c.simulateRest()
	if slices.Contains(namesOf(c.packages), p.Name) { // apt has found yet another version, as for a pin
		c.packages = nil
	}
	return err
}

// takeCheckpoints runs after the downloads, and before the first change.
func (k *work) takeCheckpoints(ctx context.Context, w *port.World) error {
	for _, set := range k.sets {
		if err := w.Checkpoint(ctx, *set); err != nil {
			return phrases.WrapWithHint(&aptFailure{error: err, changedNothing: true}, "no package has changed; "+noCheckpointHint)
		}
	}
	return nil
}

// planForData plans the versions that belong to the data that a rollback restores. For older versions, that is the rollback of
// the newest upgrade. For newer ones, which the undo of such a rollback needs, it is an upgrade.
func (k *work) planForData(ctx context.Context, w *port.World) error {
	db, _, err := readPackages(ctx, w.Host)
	if err != nil {
		return err
	}
	upgrades, err := InLedger(w.Ledger)
	if err != nil {
		return err
	}
	if k.wish.Kept == 0 { // a recovery has no command line
		k.wish.Kept = max(scrolls.DefaultUpgrades, len(upgrades)+1)
		if len(upgrades) > 0 {
			k.wish.Settings = upgrades[len(upgrades)-1].Settings
		}
	}
	older, newer := map[string]string{}, map[string]string{}
	for key, version := range w.Host.Run.MovedData {
		name := strings.Join(key.Parts(), ":")
		switch installed := db.State(name).InstalledVersion(); {
		case installed == "":
			return phrases.WithHint(name+" is not installed any more", "install "+name+" "+version+" first")
		case dpkg.CompareVersions(version, installed) < 0:
			older[name] = version
		case version != installed:
			newer[name] = version
		}
	}
	switch {
	case len(older) > 0:
		err = k.planOlder(ctx, w, upgrades, older)
	case len(newer) > 0:
		k.wish.Back, k.turn.Upgrade.Back = false, false
		k.wish.Packages, k.wish.versions = slices.Sorted(maps.Keys(newer)), newer
		err = k.planUpgrade(ctx, w)
	}
	if err != nil {
		return err
	}
	maps.Copy(older, newer)
	return k.checkVersionsOfData(older)
}

// planOlder plans the rollback of the newest upgrade, if that one has replaced the given versions.
func (k *work) planOlder(ctx context.Context, w *port.World, upgrades []Record, versions map[string]string) error {
	name := slices.Min(slices.Collect(maps.Keys(versions)))
	at := slices.IndexFunc(upgrades, func(r Record) bool { return r.VersionBefore(txn.KeyOf(name)) == versions[name] })
	switch {
	case at < 0:
		return nil
	case at < len(upgrades)-1:
		return phrases.WithHint(fmt.Sprintf("the data belongs to %s %s, and %s came after the one that replaced that version",
			name, versions[name], phrases.Counted(len(upgrades)-1-at, "more upgrade")), "undo each of those with golem rollback --upgrade first")
	}
	k.wish.Number = upgrades[at].Number
	return k.planRollback(ctx, w)
}

// checkVersionsOfData fails unless the plan ends on the given versions.
func (k *work) checkVersionsOfData(versions map[string]string) error {
	for _, name := range slices.Sorted(maps.Keys(versions)) {
		if !slices.ContainsFunc(k.record.Packages, func(p Package) bool { return p.Name == name && p.To == versions[name] }) {
			return phrases.WithHint(fmt.Sprintf("the data belongs to %s %s, and golem cannot get that version", name, versions[name]),
				fmt.Sprintf("stop its services, install it with apt-get install %s=%s or from a file, and run this command again", name, versions[name]))
		}
	}
	return nil
}

// limitToVersions blocks all versions but the wanted one of some packages.
func (c *chooser) limitToVersions() error {
	for _, name := range slices.Sorted(maps.Keys(c.versions)) {
		for _, version := range c.newer(name) {
			if version != c.versions[name] {
				c.block(name, version, "the data belongs to "+c.versions[name])
			}
		}
	}
	return nil
}
