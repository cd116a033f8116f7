package formats

import (
	"regexp"
	"slices"
	"strings"
	"sync"
)

// OpenSSH before 8.7, as in Debian 11 and RHEL 8, knows no escapes and no single quotes. It splits a bare word at "=", and its sshd
// ends a line at any "#". golem spells a value for all versions where it can.

var (
	needsSSHEscapes = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`"|\\['\\]|\\$`) })
	oldSSHWord      = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`[^\s"]*"[^"]*"|[^\s"]+`) })
)

// MisreadByOldSSH reports whether w is for ssh or sshd, and OpenSSH before 8.7 would read another value than a later one.
func (w Wish) MisreadByOldSSH() bool {
	t, err := aimKeyword(w)
	if err != nil || !t.isSSH || w.Absent {
		return false
	}
	value := w.asOneWord()
	if w.Word != "" {
		value = []any{withoutQuotes(w.Word)}
	}
	raw, err := spellKeyword(t, value)
	switch {
	case err != nil:
		return false // the edit refuses the value
	case w.Dialect == sshServer.grammar().Name && strings.Contains(raw, "#"):
		return true
	case commands()[strings.ToLower(t.key)]:
		return false
	}
	old := oldSSHWord().FindAllString(raw, -1)
	words, _, _ := splitWords([]byte(raw))
	return !slices.EqualFunc(old, words, func(old, word string) bool { return strings.ReplaceAll(old, `"`, "") == word })
}
