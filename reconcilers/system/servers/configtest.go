package servers

import (
	"golem/reconcilers/host"
	"golem/reconcilers/host/rootfs"
)

// A ConfigTest describes a program's test of its own configuration, which package configtest runs. $1 and $2 expand to the names
// that the first and second "*" of Each match, such as a PHP version.
type ConfigTest struct {
	Name    string
	Part    string // distinguishes two tests by one program
	Each    string // a glob; the test runs once per match, e.g. per PHP version; may be ""
	Unless  string // the test is skipped if this path exists
	Command string
	Stdin   string
	User    string // "" for root
	Unit    string // the server that reads the configuration
	Server  string // the unit's executable, if it differs from the one that runs the test
	// UnitOfRPM replaces Unit on a host that rpm manages, if it is set.
	UnitOfRPM string
	// Options names the server's options that select its configuration, like "-c". They are copied, with their values,
	// from the unit's command line to the test's.
	Options string
	// Flags are options without a value that change how the server reads its configuration. The test gets them, too.
	Flags string
	// Fallback has the arguments that select the default configuration. They are used if the unit's command line selects
	// none.
	Fallback string
	// Operand is the test's last argument. If the unit has one of OperandOptions, that option's value replaces it.
	Operand, OperandOptions string
	// Unsupported are substrings of the unit's command line that mean that the test would read the wrong configuration.
	Unsupported  []string
	NeedsTempDir bool   // the test writes to HOME or TMPDIR
	Reads        string // the configuration files and directories that the test reads
	// Creates has globs of the paths that the test may create or chown, which golem reverts afterwards. If it is set,
	// golem also does so for each path that the configuration mentions.
	Creates string
	// Harmless lists error messages that appear even with a valid configuration. The field Unable lists messages which
	// mean that the test cannot run on this host.
	Harmless, Unable []string
	// Judge, if set, finds a fault in the output of a test that exits with 0, or with any code if AnyExit is set.
	Judge   func(rootfs.Root, host.Output) string
	AnyExit bool
	// Fatal and Tolerated extract the error from a failed test's output, as their first capture group. After a tolerated
	// error, the server still starts but skips part of its configuration. With AnyExit, Tolerated also applies on exit code 0.
	Fatal, Tolerated Pattern
	ShippedFault     string // a substring of an error that the package's default configuration causes
}
