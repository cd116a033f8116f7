package state

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
)

func TestEachKeyThatIsReplacedWithinOneSecondIsKept(t *testing.T) {
	path := filepath.Join(t.TempDir(), "planroom.db")
	synctest.Test(t, func(t *testing.T) {
		var old SecretKey
		for n := range byte(4) {
			key := SecretKey(bytes.Repeat([]byte{n}, SecretKeySize))
			kept, err := ReplaceKeyFile(path, key)
			if err != nil {
				t.Fatal(err)
			}
			if text, err := os.ReadFile(kept); old != nil && string(text) != old.Hex()+"\n" {
				t.Fatalf("%q has %q (%v), want the key %s", kept, text, err, old.Hex())
			}
			old = key
		}
	})
}
