// Package capture runs a command on a copy of the host, made with overlayfs, and then applies its changes to the host.
//
// The host is untouched until the command has succeeded. Then every changed path is known, with its original. So golem
// can preview a command that has no undo of its own, and undo it exactly.
//
// # Files
//
//   - cage.go starts golem's own binary as the init process of a sandbox, with separate mount and PID namespaces.
//   - inside.go is that init process. It mounts an overlay on each file system (mounts.go), drops the capabilities that
//     could bypass the overlays (limits.go), runs the command, and kills any processes that remain.
//   - shim.go installs a replacement for systemctl (systemctl.go), which records the command's calls. unit_calls.go
//     reduces these calls to one action for each unit.
//   - compare.go lists the differences between the overlays and the host. hard_links.go finds hard links, and exempt.go
//     decides which changes to ignore. packages.go finds the packages that changed, and apt_hooks.go the files that
//     apt's hooks wrote.
//   - selinux.go lets the command set SELinux labels, and corrects those that its files have only inherited.
//   - trees.go moves new directories into place. Package changeset applies the other paths, and undoes them all.
//
// live.go produces the same Outcome for a command that runs on the real host, recorded by package watch. session.go
// connects either type of command to the user's input and output.
//
// # Invariants
//
//   - The upper layers only select the paths to compare. The merged view defines their state.
//   - If another process changed one of the command's paths on the host in the meantime, no change is applied.
//
// # Tests
//
// law_test.go runs random scripts of file operations both directly and captured, and interrupts Put at every change.
// These tests need root. e2e/capture/installer_test.go runs installers on a booted host.
package capture
