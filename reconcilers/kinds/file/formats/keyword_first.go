package formats

import (
	"fmt"
	"path"
	"slices"
	"strings"
)

// For each keyword, ssh and sshd use the first value in the blocks that match a connection. So the order of blocks matters.

// closingSSH returns the row of a catch-all block like "Host *", or -1. A new block must precede it, because ssh uses the
// first matching value. It also returns -1 if the block returns to its old row i, and no line above overrides its key.
func closingSSH(s *sheet, t target, i int, hadPosition bool) int {
	if forAll(t.block) || (hadPosition && s.setsFirst(t, i) == nil) {
		return -1
	}
	for _, b := range s.blocks[1:] {
		if forAll(b.name) {
			return s.skipUp(s.skipUp(b.head, commentRow), blankRow)
		}
	}
	return -1
}

// forAll reports whether a block matches every connection.
func forAll(name string) bool { return sameMatch(name, "Host *") || sameMatch(name, "Match all") }

// adding are the ssh and sshd keywords whose values accumulate instead of overriding each other.
var adding = words(`identityfile certificatefile sendenv setenv acceptenv localforward remoteforward dynamicforward
	port listenaddress hostkey hostcertificate allowusers denyusers allowgroups denygroups subsystem include`)

// Overridden explains why the setting w has no effect although text contains it: another line takes precedence. It
// returns "" if it finds no such line.
func Overridden(format string, text []byte, w Wish) string {
	if format != "keyword" || w.Absent || w.Member {
		return ""
	}
	t, err := keyword.aim(w)
	isGlobalInKnownDialect := t.block == "" && w.Dialect != ""
	if err != nil || isGlobalInKnownDialect || adding()[strings.ToLower(t.key)] {
		return ""
	}
	s, err := keyword.read(text, t)
	if err != nil {
		return ""
	}
	found := keyword.matches(s, t)
	if len(found) == 0 {
		return ""
	}
	if last := s.rows[found[len(found)-1]]; t.block == "" && !keyword.reads(s, s.raw(last), w.Value) {
		return fmt.Sprintf("line %d sets %s again, which some programs take instead", placeOf(text, last.keyStart, "").Line, last.key)
	}
	if r := s.setsFirst(t, found[0]); r != nil && t.block != "" {
		line := placeOf(text, r.keyStart, "")
		return fmt.Sprintf("has no effect: line %d, column %d sets %s first", line.Line, line.Column, r.key)
	}
	return ""
}

// setsFirst returns a row above row i that sets t's key for the same connections, or nil. ssh would use that row's value.
func (s *sheet) setsFirst(t target, i int) *row {
	for k := range s.rows[:i] {
		if r := &s.rows[k]; r.kind == pairRow && strings.EqualFold(r.key, t.key) && comesFirst(s.blocks[r.block].name, t.block) {
			return r
		}
	}
	return nil
}

// comesFirst reports whether the first block, like "Host *", matches every connection that the second block matches.
// An empty first argument means the global settings, which override ssh's Host blocks, but not sshd's Match blocks.
func comesFirst(earlier, block string) bool {
	host, isHost := strings.CutPrefix(strings.ToLower(block), "host ")
	if earlier == "" {
		return isHost
	}
	patterns, isHosts := strings.CutPrefix(strings.ToLower(earlier), "host ")
	if forAll(earlier) || !isHost || !isHosts {
		return forAll(earlier)
	}
	return !slices.ContainsFunc(strings.Fields(host), func(name string) bool {
		return strings.ContainsAny(name, "*?!") || !anyMatches(strings.Fields(patterns), name)
	})
}

func anyMatches(patterns []string, name string) bool {
	found := false
	for _, pattern := range patterns {
		not := strings.HasPrefix(pattern, "!")
		if is, err := path.Match(strings.TrimPrefix(pattern, "!"), name); err == nil && is {
			if not {
				return false
			}
			found = true
		}
	}
	return found
}
