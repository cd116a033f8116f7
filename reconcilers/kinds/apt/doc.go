// Package apt implements the kind apt, which manages Debian packages. kind.go defines its arguments.
//
// The plan and an apply call the Reconciler, which implements port.Reconciler. A run passes
// through it in this order:
//
//   - Refresh (refresh.go) waits for a running dpkg, and updates apt's lists if they lack a declared package.
//     golem plan skips this.
//   - Locate (locate.go) resolves each glyph to a package. Expand (pattern.go) expands patterns before that.
//   - Turn (turn.go) computes one package's desired state: declare.go if it is declared, undeclare.go if it was removed
//     from the scroll, and pin.go if its version is no longer pinned.
//   - PlanBatch (batch.go) merges changes into one transaction. It simulates them (simulate.go), keeps packages that others
//     need (needed.go), and refuses side effects that no glyph allows (check.go). Packages from an archive that the plan
//     cannot read yet are resolved during the apply (deferred.go).
//   - Prefetch (prefetch.go) downloads the packages of several leaves with one call of apt.
//   - Capture (capture.go) stores the .deb files and conffiles that an undo needs.
//   - [Reconciler.Enact] runs apt (call.go), stops the units of removed packages (running.go), and sets marks and holds.
//   - Sweep (sweep.go) removes unneeded dependencies that golem installed, at the end of a run.
//   - Undo (undo.go) restores packages from any state that a transaction left. pulled.go handles upgraded dependencies,
//     and rescue.go repairs packages that an ordinary installation cannot restore.
//
// While planning, golem writes the predicted dpkg status to a scratch directory, and apt simulates against that
// (predicted.go). The apply reuses the results until one of their input files changes (package apt).
//
// migration.go, migration_undo.go and migration_guard.go handle the versions that migrate their package's data.
//
// found_purge.go purges a package that golem did not install. orphaned.go removes the dependencies that have the programs of an
// absent package. auto_hold.go holds a declared version beside automatic updates.
//
// journaled.go decodes a package's journal entries. removal.go collects the inputs of package purge, and leftovers.go
// cleans up after packages that dpkg no longer lists. succession.go handles packages that an upgrade replaced, and
// overtaken.go original versions that the archive has superseded. Package scripts records and undoes the changes of
// maintainer scripts. Package txn defines transactions.
//
// The journal records the file changes of each package's maintainer scripts. A removal works like this:
//
//  1. The plan looks for a replacement package and for data. purge.Decide chooses: remove, purge, or purge with a backup.
//  2. The run stops the package's services and looks for data again. It may purge less than planned, never more.
//  3. apt runs, and its writes are logged. golem restores files that were wrongly deleted, and undoes the recorded changes.
//  4. The journal stores the deleted paths and their content, so that a rollback can restore them.
//
// Invariants:
//
//   - Every package and version is passed to apt explicitly, so the apply matches the plan.
//   - golem removes only packages that it installed, unless a glyph allows more.
//   - A package that golem did not install gets its version, mark and hold back.
//   - A package with data is purged only if the glyph says so. If its installation was not recorded, golem judges by its postrm.
//   - A file that somebody changed is saved, in the journal or in the log of apt's writes, before a purge deletes it.
//
// The main tests are the property tests in law_test.go. They run random scrolls and archives against the simulated apt
// and dpkg of reconcilers/testkit/fake, with and without recording scripts. The tests in golem/e2e run the real programs on a
// booted host.
package apt
