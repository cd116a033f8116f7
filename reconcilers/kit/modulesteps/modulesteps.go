// Package modulesteps recognizes the programs that golem's own modules run. It goes by their command lines, which are
// the same in every released copy of a module (docs/design/images.md).
package modulesteps

import (
	"path"
	"slices"

	"golem/scrolls"
)

// A step is a module's program, as a pattern for path.Match, and its first arguments. No verb means any.
type step struct {
	program string
	verbs   []string
}

func (s step) matches(argv []string) bool {
	if len(argv) < 2 {
		return false
	}
	isProgram, _ := path.Match(s.program, argv[0]) // the patterns are constants
	return isProgram && (s.verbs == nil || slices.Contains(s.verbs, argv[1]))
}

// FirewallProgram is the script of the module firewall, which the module open-port runs, too.
const FirewallProgram = "/usr/local/sbin/golem-firewall"

const manageCertificate = "/etc/certificates/*/manage"

var (
	selfSign = step{manageCertificate, []string{"self-sign"}}

	stepsAfterBoot = []step{
		{FirewallProgram, nil},                      // even nft --check loads kernel modules
		{"/usr/local/sbin/golem-end-sessions", nil}, // it would kill the builder's processes
		{"/usr/local/sbin/golem-restic", nil},       // the builder would become the repository's writer
		{manageCertificate, []string{"order"}},      // the domains do not lead to the builder
		{"/opt/app/*/release", []string{"migrate"}}, // it needs the database
		{"/opt/python-app/*/release", nil},          // pip's sandbox mounts file systems
	}
)

// NeedsBoot reports whether a command line is that of a module's program which must not run before the boot.
func NeedsBoot(argv []string) bool {
	return slices.ContainsFunc(stepsAfterBoot, func(s step) bool { return s.matches(argv) })
}

// WaitsForBoot reports whether a glyph is a module's command that must not run before the boot.
func WaitsForBoot(g *scrolls.Glyph) bool {
	const restartSocket = "command:restart-ssh-socket" // its command line is a script that calls systemctl
	return g.Key == restartSocket || NeedsBoot(CommandLine(g))
}

// CommandLine returns the program and the arguments of a command or a check. It returns nil for other glyphs.
func CommandLine(g *scrolls.Glyph) (argv []string) {
	words, _ := g.Attrs["run"].([]any)
	for _, word := range words {
		text, _ := word.(string)
		argv = append(argv, text)
	}
	return argv
}

// CertificateOf returns the name of the certificate for which a glyph generates a private key, or "".
func CertificateOf(g *scrolls.Glyph) string {
	if argv := CommandLine(g); selfSign.matches(argv) {
		return path.Base(path.Dir(argv[0]))
	}
	return ""
}

// CopyUserOf returns the user for which a glyph keeps a copy of golem on the host, like "restic", or "".
func CopyUserOf(g *scrolls.Glyph) string {
	switch argv := CommandLine(g); {
	case slices.Equal(argv, []string{"/proc/self/exe", "restic", "install"}):
		return "restic"
	case len(argv) == 4 && slices.Equal(argv[:3], []string{"/proc/self/exe", "for-module", "install"}):
		return argv[3]
	}
	return ""
}
