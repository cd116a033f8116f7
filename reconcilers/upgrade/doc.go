// Package upgrade upgrades the host's packages, and rolls upgrades back (docs/design/upgrades.md).
//
// An upgrade or rollback is one step of a synthetic scroll named port.UpgradeLineage. Its only glyph carries the Wish, and
// is never stored as managed. So the engine provides crash recovery and history, and other scrolls are unaffected.
//
//   - reconciler.go implements port.Reconciler. record.go defines the journal's record, and originals.go manages the logs.
//   - choose.go selects the versions, within the scrolls' limits (declared.go). turn.go builds the plan, with the risks
//     from risks.go. room.go checks disk space. enact.go runs apt under package watch, and progress.go shows its progress.
//   - suspects.go attributes a failure to packages, and blocks.go excludes their versions from later upgrades.
//     unconfigured.go tolerates packages that dpkg cannot configure.
//   - sources.go tolerates failed sources, kernels.go purges unused kernels, and converted.go handles data that may migrate.
//     spared.go requests a reboot for services that are not restarted.
//   - checkpoints.go copies the data that scrolls name, and finds the versions that belong to restored data.
//   - rollback.go plans and runs a rollback, unless obstacles.go refuses it. moved_on.go skips packages that changed again,
//     and used.go new packages that are in use. undo.go undoes a failed upgrade or rollback, and redo.go then restores the
//     new version of a service that no longer runs in the old one.
//   - restore.go restores the files that paths.go, layers.go and data.go select, and dpkg's entries (status.go).
//     regenerate.go rebuilds generated files. services.go restarts services, and reload.go reloads them.
//   - bootloader.go decides whether a boot loader is rolled back, and installs the old GRUB.
//
// Invariants:
//
//   - All files of the packages are in the log, and synced to disk, before apt starts.
//   - A rollback also logs the files that it replaces. So one idempotent function undoes either step, wherever it stopped.
//   - That function needs no .deb file, and runs no program before the files are restored.
//
// The tests on booted hosts are e2e/packages/patch_*_test.go.
//
// docs/reference/upgrade-rules.md has the rules for users. These are the finer ones:
//
//   - A failed service blocks the packages whose programs, libraries, modules or unit file it uses. A second timeout blocks
//     the package that dpkg was working on, until the timeout is changed. A hook that stops apt before it begins blocks
//     nothing, and neither does a check that also fails with the old versions.
//   - A spared service makes the host want a reboot if the service is transient or runs golem, or if systemd would pass its
//     restart on to a job or to another spared service. A timer's job does not, nor a service that would not start again.
//   - A rollback reloads a service whose directory of configuration changes. For a removed kernel, it runs the hooks in
//     /etc/kernel/postrm.d. In a container, it runs neither grub-install nor update-grub.
//   - An upgrade of grub-pc is refused while debconf names a disk that is gone.
package upgrade
