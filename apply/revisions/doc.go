// Package revisions reads a scroll's history from the journal, and chooses what a rollback returns to. It changes nothing.
//
// past_runs.go lists the runs that can be undone. release.go groups them into releases, and [ChooseRollback] picks one.
// rollback.go rebuilds the scroll of an earlier revision. The files on checkpoints match those to revisions, and word the
// way back.
package revisions
