package fleet

import (
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/scrolls/pattern"
)

// A host suggests commands as if the user sat there. Pasted on this machine, they need --on.

// suggested matches the beginning of such a command, also across the end of a line.
var suggested = pattern.Of(`\bgolem(\s+(?:backups|check|confirm|destroy|history|kept|pause|recover|resume|rollback|show|state|status|upgrade)\b)`)

// withOn makes the commands that a text suggests work on some hosts.
func (f *Fleet) withOn(text string, parts ...*part) string {
	return suggested().ReplaceAllString(text, "golem "+strings.ReplaceAll(f.onFlags(parts), "$", "$$")+"$1")
}

// onFlags returns the flags that reach some hosts.
func (f *Fleet) onFlags(parts []*part) string {
	words := make([]string, len(parts))
	for i, p := range parts {
		words[i] = p.word()
	}
	return host.CommandText(slices.Concat([]string{"--on", strings.Join(words, ",")}, f.Reach))
}

// word names the host for --on.
func (h *Host) word() string {
	switch {
	case h.Member == nil:
		return h.address.String()
	case h.otherLogin:
		return h.user + "@" + h.Member.Name
	}
	return h.Member.Name
}
