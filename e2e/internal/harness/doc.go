// Package harness runs golem's binary for the tests in e2e. Neither it nor they import anything of golem.
//
// The tests stand in rooms: one package for each subject, directly below e2e. A room's
// TestMain calls [Main], and its paths are relative to the room: ../testdata, ../../docs.
//
// To write a test, take the cheapest of these that can show its rule:
//
//   - A script in e2e/testdata/script, if commands and their output tell the story. script.go has the commands.
//   - A [Box], a file tree with a journal and a scroll, if the test needs Go.
//   - A booted Debian of package machine, if it needs packages, units, users or a reboot.
//
// A test on a box:
//
//	func TestAFileComesAndGoes(t *testing.T) {
//		t.Parallel()
//		b := harness.NewBox(t)
//		before := b.Print()
//		b.Declare(`file "/etc/motd" { content = "hello" }`)
//		harness.Says(t, b.Apply().Stdout, "created file:/etc/motd")
//		b.Destroy()
//		b.Same("after destroy", before)
//	}
//
// All rooms test one binary ([Binary]): the one at the absolute path in GOLEM_BINARY, or else one that the first room builds.
//
// go test runs rooms as separate processes, several at once. So whatever a test makes outside its own directory has
// the process id in its name, or is made under a file lock ([Exclusively]).
//
// A helper that only one room uses stays in that room.
package harness
