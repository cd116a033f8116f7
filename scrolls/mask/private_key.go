package mask

import (
	"strings"

	"golem/internal/pattern"
)

var (
	// pemKey matches a private key of PEM, OpenSSH or PGP. Its first group is the body of a complete key, whose line breaks
	// may be escaped. Its second group is the body of a key that was clipped, or joined into one line.
	pemKey = pattern.Of(`-----BEGIN [A-Z0-9 ]*PRIVATE KEY[A-Z ]*-----` +
		`(?:(?:\r?\n|(?:\\+r)?\\+n)\s*((?s:.*?))\s*-----END |\s*((?:(?:\\+[rn]|[\s-])*[A-Za-z0-9+/=]{16,})+))`)
	// oneLineKey matches a private key of age or WireGuard.
	oneLineKey = pattern.Of(`(AGE-SECRET-KEY-(?:PQ-)?1[0-9A-Z]{20,})|PrivateKey\s*=\s*([A-Za-z0-9+/]{43}=)`)
)

// PrivateKeys returns the spans of the private keys in a text, without their BEGIN and END lines.
func PrivateKeys(text string) []Span {
	var matches [][]int
	if strings.Contains(text, "PRIVATE KEY") {
		matches = pemKey().FindAllStringSubmatchIndex(text, -1)
	}
	if strings.Contains(text, "AGE-SECRET-KEY-") || strings.Contains(text, "PrivateKey") {
		matches = append(matches, oneLineKey().FindAllStringSubmatchIndex(text, -1)...)
	}
	var all []Span
	for _, match := range matches {
		if body := (Span{max(match[2], match[4]), max(match[3], match[5])}); body.From < body.To { // only one group matches
			all = append(all, body)
		}
	}
	return all
}
