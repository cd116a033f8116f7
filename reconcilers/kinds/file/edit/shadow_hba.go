package edit

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	"golem/reconcilers/port"
	"golem/scrolls"
)

// An hbaRule is a line of PostgreSQL's pg_hba.conf, without the method's options, which may hold a password.
type hbaRule struct {
	words                                  []string // up to the method
	typ, databases, users, address, method string
}

// parseHBARule reads the words of a rule. ok is false for any other line, and for one with quotes.
func parseHBARule(fields []string) (r hbaRule, ok bool) {
	count := 4
	switch {
	case len(fields) < count:
		return r, false
	case fields[0] == "local":
	case !strings.HasPrefix(fields[0], "host"):
		return r, false
	case len(fields) > 5 && addressOf(fields[4]).IsValid(): // an address and its mask
		bits, _ := net.IPMask(addressOf(fields[4]).AsSlice()).Size()
		count, r.address = 6, fmt.Sprintf("%s/%d", fields[3], bits)
	default:
		count, r.address = 5, fields[3]
	}
	if len(fields) < count || strings.Contains(strings.Join(fields[:count], " "), `"`) {
		return r, false
	}
	r.words, r.typ, r.databases, r.users, r.method = fields[:count], fields[0], fields[1], fields[2], fields[count-1]
	return r, true
}

// covers reports whether r fits every connection that other fits.
func (r hbaRule) covers(other hbaRule) bool {
	coversType := r.typ == other.typ || (r.typ == "host" && other.typ != "local")
	if !coversType || !coversNames(r.databases, other.databases) || !coversNames(r.users, other.users) {
		return false
	}
	outer, outerErr := netip.ParsePrefix(r.address)
	inner, innerErr := netip.ParsePrefix(other.address)
	if outerErr != nil || innerErr != nil {
		return r.address == other.address || r.address == "all"
	}
	return outer.Bits() <= inner.Bits() && outer.Contains(inner.Addr())
}

// coversNames compares two lists of databases or users. The database "all" does not include "replication".
func coversNames(outer, inner string) bool {
	names := strings.Split(outer, ",")
	return !slices.ContainsFunc(strings.Split(inner, ","), func(name string) bool {
		return !slices.Contains(names, name) && (name == "replication" || !slices.Contains(names, "all"))
	})
}

// whyRuleIsHidden implements firstWins.whyHidden for pg_hba.conf.
func whyRuleIsHidden(_ *scrolls.Glyph, own, above []string, number int) *port.Harm {
	rule, isRule := parseHBARule(own)
	first, isFirstRule := parseHBARule(above)
	if !isRule || !isFirstRule {
		return nil
	}
	if !first.covers(rule) || first.method == rule.method {
		return nil
	}
	return &port.Harm{
		What:       fmt.Sprintf("PostgreSQL takes the first rule that fits, and that is line %d: %s", number, strings.Join(first.words, " ")),
		Cures:      []string{beforeLine(first.words[:len(first.words)-1])},
		IsDoubtful: first.asksPassword() && rule.asksPassword(),
	}
}

// asksPassword reports whether a rule admits a user by the password in the database.
func (r hbaRule) asksPassword() bool { return r.method == "md5" || r.method == "scram-sha-256" }
