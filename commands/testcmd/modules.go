package testcmd

import (
	"fmt"
	"path"
	"path/filepath"

	"golem/internal/pattern"
	"golem/internal/phrases"
	"golem/scrolls"
)

// outwardModules are golem's modules that talk to other servers. A copy may have any name, so golem knows it by a file
// that every release of the module declares.
var outwardModules = []struct{ name, file, onServer, inTest string }{
	{"restic", "/usr/local/sbin/golem-restic", "write to your backup repository", "a directory in the container stands in for the repository"},
	{"certificate", "/etc/certificates/*/manage", "order a certificate", "no certificate is ordered; the self-signed one stays"},
	{"pull", "/etc/default/golem-pull", "pull your scroll and apply it", "no scroll is pulled"},
}

// readsHostTest matches host.test, but not in a comment or as the end of a domain.
var readsHostTest = pattern.Of(`(?m)^[^#\n]*[\s!({]host\.test\b`)

// checkModules names the work that the scroll's copies of outwardModules leave out in a test. In a test with a network,
// it refuses a copy that does not know host.test.
func checkModules(scroll *scrolls.Scroll, hasNetwork bool) (all []skipped, err error) {
	for _, g := range scroll.Glyphs() {
		for _, module := range outwardModules {
			matches, _ := path.Match(module.file, text(g, "path")) // the patterns are valid
			if !matches || g.Kind != "file" {
				continue
			}
			source, dir := scroll.Files[g.At.Filename], filepath.Dir(g.At.Filename)
			if source != nil && readsHostTest().Match(source.Bytes) {
				all = append(all, skipped{Name: "module " + module.name, Reason: module.inTest})
			} else if hasNetwork {
				return nil, phrases.WithHint(
					fmt.Sprintf("test with --network: %s is an older copy of the module %s, which would %s", dir, module.name, module.onServer),
					"run golem add --update, or leave out --network; the commit of --from must have the update, too",
				)
			}
		}
	}
	return all, nil
}
