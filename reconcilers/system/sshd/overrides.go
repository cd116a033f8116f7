package sshd

import (
	"slices"
	"strings"
	"time"
)

// notFirstWins lists the keywords whose lines add up, or of which some versions of sshd take the last.
var notFirstWins = strings.Fields(`port listenaddress hostkey hostcertificate allowusers denyusers allowgroups denygroups acceptenv setenv
	subsystem logverbose persourcepenalties maxstartups ipqos rekeylimit streamlocalbindmask persourcenetblocksize protocol`)

// aliases maps old keywords to those that sshd reads in their place.
var aliases = map[string]string{
	"challengeresponseauthentication": "kbdinteractiveauthentication",
	"pubkeyacceptedkeytypes":          "pubkeyacceptedalgorithms",
	"keepalive":                       "tcpkeepalive",
}

// matchAll is the Line.Match of the lines that apply to every connection.
const matchAll = "all"

// Config has the settings of all of sshd's files, in the order in which sshd reads them.
type Config []Line

// ReadConfig reads the main file and its includes.
func ReadConfig(files Files) Config { return readLines(files, Line{File: ConfigFile}, 0) }

// Overriding returns the lines that sshd takes in place of c[at], because they come first and have another value.
func (c Config) Overriding(at int) (winners []Line) {
	own := c[at]
	if slices.Contains(notFirstWins, own.Keyword) {
		return nil
	}
	// sshd reads the Match blocks once more for each connection, and they win over the lines outside.
	if all := slices.IndexFunc(c, func(l Line) bool { return l.Match == matchAll && l.setsSameAs(own) }); all >= 0 && c[all].value() == own.value() {
		return nil
	}
	for _, l := range c[:at] {
		if !l.setsSameAs(own) || (l.Match != own.Match && l.Match != matchAll) {
			continue
		}
		if l.value() == own.value() {
			break
		}
		winners = append(winners, l)
	}
	return winners
}

// AppliesToAll reports whether the first line for all connections with the keyword of l has its value.
func (c Config) AppliesToAll(l Line) bool {
	first := slices.IndexFunc(c, func(o Line) bool { return o.IsForAll() && o.setsSameAs(l) })
	return first >= 0 && c[first].value() == l.value()
}

// IsForAll reports whether a line applies to every connection.
func (l Line) IsForAll() bool { return l.Match == "" || l.Match == matchAll }

func (l Line) setsSameAs(other Line) bool {
	return l.Keyword == other.Keyword || aliases[l.Keyword] == other.Keyword || aliases[other.Keyword] == l.Keyword
}

// value returns a line's value in one spelling of those that mean the same.
func (l Line) value() string {
	value := strings.ToLower(strings.Join(l.Words, " "))
	for _, unit := range []string{"", "s"} {
		if length, err := time.ParseDuration(value + unit); err == nil {
			return length.String()
		}
	}
	return strings.Replace(value, "without-password", "prohibit-password", 1)
}

// Criteria returns the Line.Match for the words of a Match line.
func Criteria(words []string) string { return strings.ToLower(strings.Join(words, " ")) }
