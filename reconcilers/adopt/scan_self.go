package adopt

import "golem/internal/pattern"

// A scan leaves out golem's own files and units. Otherwise the generated scroll would partly revert golem's next upgrade.
// It would also fail on a host that is managed remotely (--on) and has no golem installed.

const golemPackage = "golem"

// golemFiles matches the paths that golem's release archive and make install write (.ci/package/stage).
var golemFiles = pattern.Of(`^/usr/local/(bin/golem|lib/golem|lib/systemd/system/golem\.(service|timer)|share/(doc/golem|` +
	`man/man1/golem(-[a-z-]+)?\.1\.gz|bash-completion/completions/golem|zsh/site-functions/_golem|fish/vendor_completions\.d/golem\.fish))$`)

// isGolemUnit reports whether a unit came with golem.
func (s *scanner) isGolemUnit(unit string) bool {
	return (unit == "golem.timer" || unit == "golem.service") && !s.isByHand(unit)
}
