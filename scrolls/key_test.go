package scrolls

import (
	"slices"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"

	"pgregory.net/rapid"

	_ "golem/e2e/steady" // the same cases at every run
)

func TestKeysHaveTheDocumentedFormat(t *testing.T) {
	cases := []struct {
		parts []string
		want  Key
	}{
		{[]string{"/etc/motd"}, "file:/etc/motd"},
		{[]string{"/etc/a:b"}, "file:/etc/a%3Ab"},
		{[]string{"/p", "10% [x]"}, "file:/p:10%25 %5Bx%5D"},
		{[]string{"/p", ""}, "file:/p:"},
		{[]string{"/a\nb\x7f"}, "file:/a%0Ab%7F"},
		{[]string{"/latin\xe9"}, "file:/latin%E9"},
		{[]string{"/café"}, "file:/café"},
		{[]string{"/zero\u200bwidth"}, "file:/zero%E2%80%8Bwidth"},
		{[]string{"/\ufffd"}, "file:/\ufffd"},
	}
	for _, c := range cases {
		if got := MakeKey("file", c.parts...); got != c.want {
			t.Errorf("MakeKey(%q) = %q, want %q", c.parts, got, c.want)
		}
	}
}

// parts draws identities of any bytes, those that the grammar uses often among them.
var parts = rapid.SliceOfN(rapid.OneOf(
	rapid.String(),
	rapid.Map(rapid.SliceOf(rapid.Byte()), func(b []byte) string { return string(b) }),
	rapid.StringOf(rapid.RuneFrom([]rune(":[]%.ab/A0\n"))),
), 1, 4)

func TestAKeysPartsRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		want := parts.Draw(t, "parts")
		key := MakeKey("line", want...)
		if key.Kind() != "line" || !slices.Equal(key.Parts(), want) {
			t.Fatalf("%q became %q, and that %s %q", want, key, key.Kind(), key.Parts())
		}
		if !utf8.ValidString(string(key)) || strings.ContainsFunc(string(key), func(r rune) bool { return !unicode.IsPrint(r) }) {
			t.Fatalf("%q cannot be printed", key)
		}
	})
}

func TestNoTwoIdentitiesShareAKey(t *testing.T) {
	// Two identities of any bytes never come close. These consist of the grammar's characters and their escapes.
	piece := rapid.SampledFrom([]string{":", "%3A", "%", "%25", "[", "%5B", "\n", "%0A", "a"})
	part := rapid.Map(rapid.SliceOfN(piece, 0, 2), func(pieces []string) string { return strings.Join(pieces, "") })
	rapid.Check(t, func(t *rapid.T) {
		owners := map[Key][]string{}
		for _, identity := range rapid.SliceOfN(rapid.SliceOfN(part, 1, 2), 30, 30).Draw(t, "identities") {
			key := MakeKey("k", identity...)
			if other, isTaken := owners[key]; isTaken && !slices.Equal(other, identity) {
				t.Fatalf("%q and %q share %q", other, identity, key)
			}
			owners[key] = identity
		}
	})
}
