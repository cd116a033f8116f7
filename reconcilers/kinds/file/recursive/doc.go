// Package recursive implements recursive = true of the kind "directory": it manages the owners and modes of all paths
// beneath the directory (docs/design/files.md), as a second glyph with the key directory:PATH:recursive. Package paths manages the
// directory itself.
//
// # Files
//
//   - form.go defines the second glyph, and reads its arguments.
//   - turn.go plans a turn: walk.go visits the paths, claims.go finds the attributes that other glyphs set, and
//     decide.go computes the change to each path. text.go describes the result.
//   - listing.go encodes the paths of a record or step as a blob for the journal. updates.go stores changes to a record
//     incrementally.
//   - enact.go changes the paths, each through one descriptor (object.go), and undoes that.
//   - trigger.go runs another turn after glyphs that may have added paths to the directory.
//   - original.go provides a path's original metadata to other glyphs.
//
// # Invariants
//
//   - No link is followed, no mount is crossed, and no file with a name outside the directory is changed. Another user may
//     write to the directory at any time.
//   - An undo restores a mode, owner or group only if it still has the value that golem set.
//   - Setuid bits and capabilities are only restored to a file with the same content and owner.
package recursive
