// Package capture runs a command over layers of the host, and puts what it changed in place.
//
// The host stays as it is until the command has ended well. Then every path that it changed is known,
// with what was there before. So a command that nobody wrote an undo for can be shown first, and undone
// exactly.
//
// # The way of a run
//
//   - cage.go starts golem's own binary as the first process of a cage: mounts and processes of its own.
//   - inside.go is what that process does. It puts a layer over each file system (mounts.go), lets go of
//     what could reach past them (limits.go), runs the command, and ends what the command leaves running.
//   - standin.go puts golem's own systemctl (systemctl.go) in front of the real one. unitcalls.go turns its notes into one
//     action for each unit.
//   - compare.go lists what differs between the layers and the host. names.go finds the other names of
//     files, and exempt.go says what is nobody's change. packages.go finds the packages that changed, and
//     apt_hooks.go the files that apt's hooks wrote.
//   - trees.go moves new directories in place. Package changeset puts the other paths in place, and undoes them all.
//
// live.go is the other way to the same Outcome: the command runs on the real host, and package watch records it. session.go
// connects either to the keyboard.
//
// # What always holds
//
//   - The upper layers say where to look, and the merged view says what is there.
//   - A path that moved on the host while the command ran is an error, and nothing is put in place.
//
// # Tests
//
// law_test.go runs random scripts of file operations directly and through a capture, and stops the way
// in place at every change. They need root. e2e/capture/installer_test.go has installers on a booted host.
package capture
