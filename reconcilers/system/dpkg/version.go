package dpkg

import (
	"cmp"
	"strings"
)

// CompareVersions orders two Debian versions as dpkg does (deb-version(7)). It returns less
// than zero if a is older than b.
func CompareVersions(a, b string) int {
	epochA, upA, revA := splitVersion(a)
	epochB, upB, revB := splitVersion(b)
	return cmp.Or(compareDigits(epochA, epochB), comparePart(upA, upB), comparePart(revA, revB))
}

// splitVersion splits a version into its parts, [epoch:]upstream[-revision].
func splitVersion(v string) (epoch, upstream, revision string) {
	if before, after, ok := strings.Cut(v, ":"); ok {
		epoch, v = before, after
	}
	upstream, revision, _ = strings.CutLast(v, "-")
	return epoch, upstream, revision
}

// comparePart compares two parts of versions. It compares digits as numbers and all else
// character by character. "~" comes before everything, even before the end.
func comparePart(a, b string) int {
	for a != "" || b != "" {
		for startsWithText(a) || startsWithText(b) {
			if c := cmp.Compare(weight(a), weight(b)); c != 0 {
				return c
			}
			a, b = a[1:], b[1:]
		}
		numA, numB := digits(a), digits(b)
		if c := compareDigits(numA, numB); c != 0 {
			return c
		}
		a, b = a[len(numA):], b[len(numB):]
	}
	return 0
}

func isDigit(c byte) bool { return c >= '0' && c <= '9' }

func startsWithText(s string) bool { return s != "" && !isDigit(s[0]) }

// digits returns the digits that a string begins with.
func digits(s string) string {
	end := 0
	for end < len(s) && isDigit(s[end]) {
		end++
	}
	return s[:end]
}

// compareDigits compares two numbers of any length. "" counts as zero.
func compareDigits(a, b string) int {
	a, b = strings.TrimLeft(a, "0"), strings.TrimLeft(b, "0")
	return cmp.Or(cmp.Compare(len(a), len(b)), strings.Compare(a, b))
}

// weight returns the sort rank of a string's first character; 0 for a digit or an empty string.
func weight(s string) int {
	const marks = 256 // other characters come after all letters
	switch {
	case !startsWithText(s):
		return 0
	case s[0] == '~':
		return -1
	case s[0] >= 'a' && s[0] <= 'z', s[0] >= 'A' && s[0] <= 'Z':
		return int(s[0])
	}
	return int(s[0]) + marks
}

// Fits reports whether a version matches a declared pattern: an exact version, or a prefix like "1.2*". The patterns ""
// and "latest" match any version.
func Fits(wish, version string) bool {
	if prefix, glob := strings.CutSuffix(wish, "*"); glob {
		return strings.HasPrefix(version, prefix)
	}
	return wish == "" || wish == "latest" || wish == version
}
