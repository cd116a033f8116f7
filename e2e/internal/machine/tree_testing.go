package machine

import _ "embed"

var (
	// IsTesting reports whether machines run Debian testing, with Rust's coreutils and sudo-rs.
	IsTesting = askedSuite == "testing"

	// IsDebian13OrNewer reports whether machines have the packages of Debian 13, or of testing.
	IsDebian13OrNewer = Suite == "trixie" || IsTesting
)

//go:embed rust_tools.sh
var rustToolsScript string

// rustToolsExcept returns a script that replaces sudo and the coreutils, except those named, with the programs written in Rust.
func rustToolsExcept(names string) string { return "from_gnu='" + names + "'\n" + rustToolsScript }

// testingTree returns a copy of a bare tree of Debian testing, with Rust's coreutils and sudo-rs.
func testingTree(cache, bare string) (string, error) {
	// The scripts of the toy packages call adduser, which no package of the bare tree needs any more.
	return setUpTree(cache, "testing", bare, []string{"sudo", "sudo-rs", "rust-coreutils", "adduser"}, rustToolsExcept(""))
}
