package facts

import (
	"crypto/ecdh"
	"crypto/ed25519"
	"encoding/base64"
	"encoding/pem"

	"golang.org/x/crypto/ssh"
)

// These values of a secret's "format" generate a key pair.
const (
	wireguardFormat = "wireguard"
	sshFormat       = "ssh"
)

// wireguardPair derives a key pair from 32 random bytes, in the format of wg genkey and wg pubkey.
func wireguardPair(seed []byte) (private, public string, err error) {
	seed[0] &= 248 // clamped, as in RFC 7748
	seed[31] = seed[31]&127 | 64
	key, err := ecdh.X25519().NewPrivateKey(seed)
	if err != nil {
		return "", "", err
	}
	return base64.StdEncoding.EncodeToString(seed), base64.StdEncoding.EncodeToString(key.PublicKey().Bytes()), nil
}

// sshPair derives an ed25519 key pair from 32 random bytes: a private key file (OpenSSH's PROTOCOL.key), and a line for
// authorized_keys. It avoids ssh.MarshalPrivateKey, whose random check bytes would change the file in each run.
func sshPair(seed []byte) (private, public string) {
	key := ed25519.NewKeyFromSeed(seed)
	point := key[ed25519.SeedSize:]
	blob := ssh.Marshal(struct {
		Type  string
		Point []byte
	}{ssh.KeyAlgoED25519, point})
	section := ssh.Marshal(struct {
		Check1, Check2 uint32
		Type           string
		Point, Key     []byte
		Comment        string
	}{Type: ssh.KeyAlgoED25519, Point: point, Key: key})
	for padding := byte(1); len(section)%8 != 0; padding++ {
		section = append(section, padding)
	}
	file := ssh.Marshal(struct {
		Cipher, KDF, KDFOptions string
		Keys                    uint32
		Public, Private         []byte
	}{"none", "none", "", 1, blob, section})
	block := &pem.Block{Type: "OPENSSH PRIVATE KEY", Bytes: append([]byte("openssh-key-v1\x00"), file...)}
	return string(pem.EncodeToMemory(block)), ssh.KeyAlgoED25519 + " " + base64.StdEncoding.EncodeToString(blob)
}

// labelPlaceholder writes "Known+during+the+run+" into a public key that a plan shows before the real key exists, so that
// nobody copies it. The key stays well formed.
func labelPlaceholder(public string) string {
	const words, fromEnd = "Known+during+the+run+", 43 // the key's own bytes take the last 43 characters
	at := len(public) - fromEnd
	return public[:at] + words + public[at+len(words):]
}
