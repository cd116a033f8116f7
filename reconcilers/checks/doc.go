// Package checks finds out whether a host is well after a run.
//
// check.go has the checks that a leaf may declare: a web server answers, a port is open, a
// command succeeds, a unit stays up. They run when the leaf's changes are made. If one does not
// hold, the leaf fails.
//
// health.go gives the engine the built-in checks, which say whether a host is worse than before a run.
//
// rollback.go is for `golem apply --confirm-within`: units of systemd that undo the run unless
// somebody confirms it. They run even if golem died, and after a reboot. reboot.go has what --reboot needs besides.
//
// What always holds: each try ends in time, and no message shows the password in a URL. The deep tests are
// apply/confirm_test.go and e2e/runs/confirm_test.go.
package checks
