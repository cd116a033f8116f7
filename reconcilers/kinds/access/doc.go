// Package access implements the kind "access", which grants one user or group permissions on a file or directory.
// Each grant is one entry of the path's POSIX ACL. golem adds and removes that entry; it never creates or deletes the path.
//
// # Files
//
// The kind is built on package single.
//
//   - kind.go declares, reads and validates the arguments.
//   - state.go resolves a glyph's path and account, and reads the ACLs. below.go lists the paths of a recursive grant.
//   - want.go plans the new ACLs. For that, existing.go strips all of golem's grants from an ACL, and adds the
//     remaining grants again.
//   - enact.go writes the ACLs.
//
// # Invariants
//
//   - Grants on one path can be removed in any order. After the last removal, the path has its original ACL.
//   - A mode or mask that somebody set meanwhile stays.
//   - The mask becomes as wide as the entry needs, and no wider.
//   - Journals store State, so its JSON must not change.
//
// Package paths manages files and directories that may have grants. It calls On and MasksBeneath to compute their
// permissions without the grants.
//
// # Tests
//
// enginetest/law_test.go combines random grants, modes and files on one path. e2e/files/access_test.go uses a real host.
package access
