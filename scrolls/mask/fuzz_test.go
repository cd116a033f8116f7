package mask

import (
	"encoding/base64"
	"net/url"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"
)

// FuzzASecretIsMaskedInAnyText puts a secret between two texts: as it is, escaped for a URL, and in base64.
func FuzzASecretIsMaskedInAnyText(f *testing.F) {
	f.Add("hunter2-hunter2", "password=", "\n")
	f.Add(`p@ss "w0rd" \ $x`, "Error: it failed: p@ss...", "…w0rd")
	f.Add("schlüssel-größe", "\xff%4", `\u00`)
	f.Add("abc", "https://ada:", "@example.org/?token=x")
	f.Add("aaaaaaaaaaaa", "aaaa", "aaaa")
	f.Add(`{"token": "0123456789abcdef"}`, "-----BEGIN PRIVATE KEY-----\n", "\n-----END PRIVATE KEY-----")
	f.Fuzz(func(t *testing.T, secret, before, after string) {
		const placeholder = "\x00"
		if strings.Contains(before+secret+after, placeholder) || len(secret) > MaxWhole {
			return // Replace keeps a placeholder, and a longer secret is found in chunks
		}
		var set Set
		var finder Finder
		set.Add(secret)
		finder.Add(secret)
		ContentsOf(secret) // these two must not panic
		URLs(before + secret + after)
		for _, form := range []string{secret, url.QueryEscape(secret), base64.StdEncoding.EncodeToString([]byte(secret))} {
			text := before + form + after
			spans := slices.Concat(set.Find(text), set.FindClipped(text), PrivateKeys(text))
			for _, at := range spans {
				if at.From < 0 || at.From >= at.To || at.To > len(text) {
					t.Fatalf("%q has no span %v", text, at)
				}
			}
			masked := Replace(text, spans, placeholder)
			if len(secret) >= longSecretLen && strings.Contains(masked, form) {
				t.Errorf("%q still shows the secret %q as %q", masked, secret, form)
			}
			if utf8.ValidString(text) && !utf8.ValidString(masked) {
				t.Errorf("masking %q in %q cuts a character: %q", secret, text, masked)
			}
		}
		if len(secret) >= minEncodedLen && !slices.Contains(finder.In(before+secret+after), secret) {
			t.Errorf("the finder misses %q between %q and %q", secret, before, after)
		}
	})
}
