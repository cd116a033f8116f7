package apt

import (
	"fmt"
	"slices"

	"golem/reconcilers/kinds/apt/migration"
	"golem/reconcilers/kinds/apt/txn"
	"golem/reconcilers/port"
	"golem/reconcilers/system/aptget"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/system/systemd"
	"golem/state"
)

// The undo of a downgrade installs the newer version again, on data that this version has migrated already. The script that
// migrates does not run: the undo restores that script's files from its log.

// findDowngrades sets r.downgrades and r.stopped.
func (r *restorer) findDowngrades(effects []txn.Effect) error {
	r.downgrades = slices.DeleteFunc(slices.Clone(effects), func(e txn.Effect) bool { return !e.Own || !e.Downgrades() })
	for _, e := range r.downgrades {
		failed, err := migration.Failed(r.ctx, r.w, e.Services)
		if err != nil {
			return err
		}
		r.stopped = append(r.stopped, failed...)
	}
	return nil
}

// forwardFlags returns the flags of apt for one round of an undo. For a package that may not migrate at all, the script runs
// as for a reinstallation.
func (r *restorer) forwardFlags(tx *txn.Transaction) []string {
	versions := map[string]string{}
	for _, e := range r.downgrades {
		if mayMigrate := e.Migrates || len(e.Services) > 0; mayMigrate && tx.Effect(e.Resource) != nil {
			versions[e.Resource] = e.From.Version
		}
	}
	return slices.Concat(aptget.MigratedFlags(versions), aptget.ScriptsAsideFlags(r.setupScripts(), asideSuffix))
}

// setupScripts returns the possible paths of the scripts that the undo does not run.
func (r *restorer) setupScripts() (paths []string) {
	for _, e := range r.downgrades {
		if p := r.first.Packages[e.Resource]; p != nil && e.Migrates {
			for _, owner := range p.Info() {
				paths = append(paths, dpkg.InfoFile{Owner: owner, Kind: "postinst"}.Path())
			}
		}
	}
	return paths
}

// restoreSetupScripts gives dpkg the scripts back that forwardFlags has moved aside, also after a killed undo.
func (r *restorer) restoreSetupScripts() error {
	for _, script := range r.setupScripts() {
		if err := r.moveScript(script+asideSuffix, script); err != nil {
			return err
		}
	}
	return nil
}

// finishMigrations restarts the services that a skipped script would have restarted, and says in s what became of the data.
func (r *restorer) finishMigrations(s *state.Step, effects []txn.Effect) error {
	var services []string
	for _, e := range effects {
		hadOtherVersion := r.first.State(e.Resource).Version != e.From.Version
		if !e.Own || !e.ReplacesFiles() || !hadOtherVersion {
			continue
		}
		if e.Migrates && e.Downgrades() {
			services = append(services, e.Services...)
		} else { // systemd may have refused the script's restart, after too many failed starts
			services = append(services, slices.DeleteFunc(slices.Clone(e.Services), func(id string) bool { return !slices.Contains(r.stopped, id) })...)
		}
		if !port.MovesData(r.w.Host, KeyOf(e.Resource)) {
			s.Stays = port.JoinReasons(s.Stays, r.describeData(e))
		}
	}
	if len(services) == 0 {
		return nil
	}
	r.w.Host.UnitFilesChanged = true
	if err := systemd.RereadFiles(r.ctx, r.w); err != nil {
		return err
	}
	_, err := migration.Restart(r.ctx, r.w, services) // the comparison after the run starts or reports a unit that fails here
	return err
}

// describeData returns a clause on the data of a package whose change of version is undone, or "".
func (r *restorer) describeData(e txn.Effect) string {
	hasStopped := slices.ContainsFunc(e.Services, func(id string) bool { return slices.Contains(r.stopped, id) })
	switch {
	case !e.Migrates && !hasStopped:
		return ""
	case e.Upgrades():
		return fmt.Sprintf("the data of %s stays as it is, and %s may have migrated a part of it", e.Resource, e.To.Version)
	}
	text := fmt.Sprintf("%s is at %s again, since %s may fail on migrated data", e.Resource, e.From.Version, e.To.Version)
	risk := r.anyRiskOf(e)
	if risk.HasCheckpoint { // the engine knows the command that restores a checkpoint
		return text
	}
	return text + "; to roll back, " + risk.WayBack(r.w, "this command again")
}
