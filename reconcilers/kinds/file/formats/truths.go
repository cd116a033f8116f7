package formats

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// A truthPair has the words for true and false, in one letter case.
type truthPair [2]string

// truthPairs are the pairs that golem recognizes in a file.
var truthPairs = []truthPair{{"true", "false"}, {"yes", "no"}, {"on", "off"}, {"1", "0"}, {"y", "n"}, {"enabled", "disabled"}, {"enable", "disable"}}

// truthsOfFiles has the pairs of programs that take only one, and need no dialect.
//
//nolint:misspell // mosquitto is a program
var truthsOfFiles = []struct {
	truths string
	files  []string
}{
	{"yes no", []string{"/etc/default/ufw", "/etc/ufw/ufw.conf", "auditd.conf", "/etc/audit/plugins.d/*.conf", "/etc/login.defs"}},
	{"true false", []string{"/etc/mosquitto/**/*.conf", "mosquitto.conf", "/etc/default/grub", "/etc/default/grub.d/*.cfg"}},
}

// filesOfFlags are the files of programs that have no words for true and false. A keyword stands alone, or is not there.
var filesOfFlags = []string{"chrony.conf", "/etc/chrony/**", "logrotate.conf", "/etc/logrotate.d/*"}

func (p truthPair) word(truth bool) string {
	if truth {
		return p[0]
	}
	return p[1]
}

// pairOf returns the pair to which a raw value belongs, in the value's letter case, and what the value means.
func pairOf(raw string) (pair truthPair, truth, ok bool) {
	word := strings.Trim(raw, `"'`)
	lower := strings.ToLower(word)
	i := slices.IndexFunc(truthPairs, func(p truthPair) bool { return p[0] == lower || p[1] == lower })
	if i < 0 {
		return pair, false, false
	}
	pair = truthPairs[i]
	truth = pair[0] == lower
	for k, other := range pair {
		switch {
		case other == lower:
			pair[k] = word
		case word == lower:
		case word == strings.ToUpper(word):
			pair[k] = strings.ToUpper(other)
		default:
			pair[k] = strings.ToUpper(other[:1]) + other[1:]
		}
	}
	return pair, truth, true
}

// acceptedTruths returns all words for true and false that the file's program takes, or nil if golem does not know them.
func (d *lineFormat) acceptedTruths(s *sheet, w Wish) []string {
	for _, known := range truthsOfFiles {
		if IsNamed(w.File, known.files...) {
			return strings.Fields(known.truths)
		}
	}
	return strings.Fields(d.grammarOf(s, w).yes)
}

// truthFor returns the word with which the file says true or false at the target key. It takes the pair of the key's line,
// or else of the key's commented default, or else of most other lines, or else the program's own.
func (d *lineFormat) truthFor(s *sheet, t target, w Wish, truth bool) (string, *Doubt) {
	accepted := d.acceptedTruths(s, w)
	usable := func(raw string) (truthPair, bool) {
		pair, _, ok := pairOf(raw)
		return pair, ok && (len(accepted) == 0 || slices.Contains(accepted, strings.ToLower(pair[0])))
	}
	// An unknown program may take only the word that golem has written.
	written, hasWritten := usable(w.Spelled)
	_, wasTrue, _ := pairOf(w.Spelled)
	hasWritten = hasWritten && wasTrue == truth
	if hasWritten && len(accepted) == 0 {
		return written.word(truth), nil
	}
	isBare := false
	if found := d.matches(s, t); len(found) > 0 {
		r := s.rows[found[d.winner(t, found)]]
		if pair, ok := usable(s.raw(r)); ok {
			return pair.word(truth), nil
		}
		isBare = r.bare
	}
	pair, isShown := d.shownPair(s, t, usable)
	switch {
	case hasWritten:
		return written.word(truth), nil
	case isShown && (!isBare || len(accepted) > 0):
		return pair.word(truth), nil
	case len(accepted) > 0:
		return truthPair(accepted).word(truth), nil
	}
	doubt := &Doubt{Argument: "value", What: fmt.Sprintf("the file does not show which word its program takes for %t", truth)}
	for _, pair := range truthPairs[:4] {
		doubt.Cures = append(doubt.Cures, "value = "+quote(pair.word(truth)))
	}
	if d != keyword {
		return strconv.FormatBool(truth), doubt
	}
	if isBare || IsNamed(w.File, filesOfFlags...) {
		doubt.What, doubt.Cures = "this keyword stands alone, without a word for true or false", nil
	}
	doubt.Cures = append(doubt.Cures, map[bool]string{true: "value = null # the keyword alone", false: "absent = true # no such line"}[truth])
	return truthPairs[1].word(truth), doubt
}

// shownPair returns the usable pair of the target key's commented default, or else the pair that most settings have.
// Commented settings count only if no other has a pair. Another key's 0 or 1 may be a number, and does not count.
func (d *lineFormat) shownPair(s *sheet, t target, usable func(raw string) (truthPair, bool)) (truthPair, bool) {
	var active, commented []truthPair
	for _, r := range s.rows {
		key, raw := s.commentedDefault(r)
		if r.kind == pairRow {
			key, raw = r.key, s.raw(r)
		}
		switch pair, ok := usable(raw); {
		case !ok:
		case d.sameKey(s, key, t.key):
			return pair, true
		case pair[0] == "1":
		case r.kind == pairRow:
			active = append(active, pair)
		default:
			commented = append(commented, pair)
		}
	}
	if active == nil {
		active = commented
	}
	if active == nil {
		return truthPair{}, false
	}
	counts := map[string]int{}
	for _, pair := range active {
		counts[strings.ToLower(pair[0])]++
	}
	count := func(pair truthPair) int { return counts[strings.ToLower(pair[0])] }
	most := slices.MaxFunc(active, func(a, b truthPair) int { return cmp.Compare(count(a), count(b)) })
	return most, 2*count(most) > len(active)
}
