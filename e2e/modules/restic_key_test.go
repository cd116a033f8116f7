package modules

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"golang.org/x/crypto/poly1305" //nolint:staticcheck // restic uses it by itself, not in an AEAD
	"golang.org/x/crypto/scrypt"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// A resticKey has the 32 bytes for AES-CTR, and then the 16 and 16 for Poly1305-AES, of restic's "References: Design".
type resticKey []byte

func randomBytes(count int) []byte {
	random := make([]byte, count)
	rand.Read(random)
	return random
}

// seal encrypts a value as JSON.
func (k resticKey) seal(tb testing.TB, value any) []byte {
	tb.Helper()
	text, err := json.Marshal(value)
	harness.NoError(tb, err)
	forText, err := aes.NewCipher(k[:32])
	harness.NoError(tb, err)
	forNonce, err := aes.NewCipher(k[32:48])
	harness.NoError(tb, err)
	nonce := randomBytes(aes.BlockSize)
	cipher.NewCTR(forText, nonce).XORKeyStream(text, text)
	var once [32]byte
	var sum [16]byte
	copy(once[:], k[48:])
	forNonce.Encrypt(once[16:], nonce)
	poly1305.Sum(&sum, text, &once)
	return slices.Concat(nonce, text, sum[:])
}

// createCheapRepository creates an empty repository for resticPassword, unless dir exists. With a key of `restic init`, each
// start of restic spends half a second on scrypt.
func createCheapRepository(tb testing.TB, dir string) {
	tb.Helper()
	if _, err := os.Stat(dir); err == nil {
		return
	}
	const n, r, p = 128, 1, 1
	salt, master := randomBytes(64), resticKey(randomBytes(64))
	ofPassword, err := scrypt.Key([]byte(resticPassword), salt, n, r, p, 64)
	harness.NoError(tb, err)
	key, err := json.Marshal(map[string]any{
		"kdf": "scrypt", "N": n, "r": r, "p": p, "salt": salt,
		"data": resticKey(ofPassword).seal(tb, map[string]any{"encrypt": master[:32], "mac": map[string][]byte{"k": master[32:48], "r": master[48:]}}),
	})
	harness.NoError(tb, err)
	version := 2
	if machine.Suite == "bullseye" {
		version = 1
	}
	config := map[string]any{"version": version, "id": hex.EncodeToString(randomBytes(32)), "chunker_polynomial": "25b468838dcb75"}
	for _, name := range []string{"data", "index", "keys", "locks", "snapshots"} {
		harness.NoError(tb, os.MkdirAll(filepath.Join(dir, name), 0o700))
	}
	name := sha256.Sum256(key)
	harness.NoError(tb, os.WriteFile(filepath.Join(dir, "keys", hex.EncodeToString(name[:])), key, 0o400))
	harness.NoError(tb, os.WriteFile(filepath.Join(dir, "config"), master.seal(tb, config), 0o400))
}
