// Package plan computes the changes that a run would make, and renders them as text or JSON. It reads the scroll, the
// journal and the host, and never writes to any of them.
//
// # Terms
//
//   - A turn (port.Turn) is the work of one leaf on one resource.
//   - An applied glyph (state.Applied) is one that the journal lists as managed.
//   - A shared key is declared by several leaves. Its slot (state.Slot) combines the key with one of those leaves.
//   - A path has layers: at most one base (a whole file, directory or link) and any number of edits, like lines.
//   - A by-product is created as a side effect, like a package's dependency or a parent directory. The cleanup phase at
//     the end of a run (Plan.Wave) removes the by-products that are no longer needed.
//
// # Making a plan
//
// The entry point is Make, in make.go. Its steps are in these files:
//   - expand.go expands glyphs like package patterns.
//   - recovery.go simulates the undo of an interrupted run.
//   - choice.go applies --target and --exclude. Excluded glyphs stay managed, like those of another lineage.
//   - shared.go merges the declarations of a shared key, and shared_turns.go gives each of its leaves a turn.
//     shared_scrolls.go adds the declarations of other scrolls.
//   - resources.go groups the glyphs by resource and leaf, and turns.go asks the reconcilers for each group's turn.
//   - parts.go puts the turns in execution order. assemble.go prepares them in that order, and plans the cleanup.
//   - triggers.go and check.go schedule the triggers and checks; undo_triggers.go lists the triggers of an undo.
//   - adoption.go and protect.go check the finished plan against adopt blocks and protected glyphs.
//
// # Order of removals
//
// Glyphs and leaves are removed in reverse order of the last applied scroll, because an undo may need anything declared
// above it. The journal stores that order; order.go computes it. For the same reason, a changed command may be undone
// early (retire.go), and a leaf may be split into several parts (parts.go).
//
// # Output
//
// view.go and text.go render a plan as text, and json.go as JSON. Package layout wraps and colours the text;
// package markup produces HTML, Markdown and graphs. keys.go, revisions.go and backup_list.go print the journal.
//
// A saved plan (saved.go, saved_open.go) contains the scroll, its files, and hashes of each turn's observations and
// actions (fingerprint.go). Applying it makes the plan again, and continues only if every hash matches.
//
// # Invariants
//
//   - The same scroll, journal and host give the same plan, in the same order.
//   - All errors of a phase are reported together, each with its position in the scroll.
//   - No text and no JSON shows a sensitive value.
//
// The tests in enginetest use a file tree in memory (tree_test.go). The property tests of golem/apply plan and
// run random scrolls, and the scripts in golem/e2e compare the printed text.
package plan
