package facts

import (
	"bytes"
	"testing"
)

// The values were worked out by another implementation of HKDF. Another result would change the passwords of every host.
func TestTheDerivationOfSecretsNeverChanges(t *testing.T) {
	key := bytes.Repeat([]byte{7}, 32)
	for secret, want := range map[Secret]string{
		{"db", "", "alphanumeric", 32}:  "yLiDWDBeMmtbQGPsPiqYy14PQGv2KWBG",
		{"db", "2", "alphanumeric", 32}: "Tg6FQUdgOL7vuSXBNUgXBBwEOmBZ1ZtT",
		{"db", "", "hex", 8}:            "6d8cdd92d0e59515",
		{"wg0", "", "base64", 32}:       "F4ZksL1aDhTQcDOcGUSqHGYYll7ISBVs1KcwwxzilaY=",
	} {
		if got, err := secret.Value(key); err != nil || got != want {
			t.Errorf("%+v is %q (%v), want %q", secret, got, err, want)
		}
	}
}
