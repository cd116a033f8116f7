// Package archive implements the kind "archive", which unpacks a tar or zip archive, or copies a local directory. All
// archives in one destination directory are one resource.
//
// # Files
//
//   - kind.go declares the arguments. fetch.go opens the archive: from a local path, a URL or the journal. The loader
//     presents a local directory as a tar (scrolls.OpenContent).
//   - read.go iterates over the entries, with zip.go and single_file.go. list.go and check.go refuse an archive with an unsafe entry.
//   - turn.go compares the recorded entries, the declared entries and the host. path.go plans each path,
//     and times.go its modification time.
//   - prepare.go adds the parts that depend on earlier turns. judge.go and diff.go describe the changes for the plan.
//     readable.go warns of modes that shut out readers.
//   - enact.go writes the files, and undoes a step.
//   - claims.go lists the links and directories that archives will create, for other packages.
//
// # Invariants
//
//   - Nothing is unpacked from an archive with one bad entry, and nothing outside the destination.
//   - The journal stores the archive before the first file is written, so repairs and rollbacks need no network.
//   - Removing an archive restores the original of each of its paths.
//   - Journals contain port.HeldArchive and stepState, so their JSON must not change.
//
// # Tests
//
// law_test.go applies random sequences of archives. e2e/files/archive_test.go and e2e/fleet/directory_source_test.go
// run the binary.
package archive
