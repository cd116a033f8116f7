// Package checks verifies that a host works after a run.
//
// check.go implements the checks that a section of a scroll (a leaf) may declare: "http", "tcp", "tls", "command" and "unit".
// http.go and tls.go make the requests. The checks run after that section's changes, and a failed check fails the section.
//
// health.go exposes the built-in checks, which detect that a run has broken a part of the host that worked before.
//
// rollback.go implements `golem apply --confirm-within`: systemd units that undo the run unless somebody confirms it. They
// run even if golem died, and after a reboot. reboot.go and inhibitors.go support --reboot.
//
// Every attempt of a check has a timeout, and no message shows the password in a URL. The main tests of the rollback are
// apply/enginetest/confirm_test.go and e2e/runs/confirm_test.go.
package checks
