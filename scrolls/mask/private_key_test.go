package mask

import (
	"slices"
	"testing"

	"filippo.io/age"
)

func TestBothSortsOfAgesKeysAreFound(t *testing.T) {
	classic, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	postQuantum, err := age.GenerateHybridIdentity()
	if err != nil {
		t.Fatal(err)
	}
	const comment = "# created: today\n"
	for _, key := range []string{classic.String(), postQuantum.String()} {
		want := []Span{{len(comment), len(comment) + len(key)}}
		if got := PrivateKeys(comment + key + "\n"); !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", key, got, want)
		}
	}
}
