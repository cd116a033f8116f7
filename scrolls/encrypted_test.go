package scrolls

import (
	"bytes"
	"crypto/ed25519"
	"encoding/pem"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/age"
	"filippo.io/age/agessh"
	"filippo.io/age/armor"
	"golang.org/x/crypto/ssh"
)

// sealedFor encrypts a text as age does, as it is or as text.
func sealedFor(t *testing.T, to age.Recipient, text string, asText bool) []byte {
	t.Helper()
	var b bytes.Buffer
	dst := io.WriteCloser(nopCloser{&b})
	if asText {
		dst = armor.NewWriter(&b)
	}
	w, err := age.Encrypt(dst, to)
	if err == nil {
		_, err = io.WriteString(w, text)
	}
	if err = errors.Join(err, w.Close(), dst.Close()); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

type nopCloser struct{ io.Writer }

func (nopCloser) Close() error { return nil }

// TestVariablesMayBeEncrypted: a file of variables that age encrypted is opened with the user's key, and what it holds is
// shown nowhere, whether the variable says that it is sensitive or not.
func TestVariablesMayBeEncrypted(t *testing.T) {
	dir := t.TempDir()
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	other, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	write := func(name string, data []byte) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, data, 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	scroll := write("s.hcl", []byte("name = \"s\"\nvariable \"password\" {}\nfile \"/etc/p\" {\n  content = var.password\n}\n"))
	const values = "password = \"hunter2\"\n"
	o := Options{Kinds: testKinds(), Identity: write("key", []byte("# mine\n"+key.String()+"\n"))}
	for name, data := range map[string][]byte{
		"binary": sealedFor(t, key.Recipient(), values, false), "text": sealedFor(t, key.Recipient(), values, true),
	} {
		o.VarFiles = []string{write(name, data)}
		s, err := Load(scroll, o)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		g := s.Leaves[0].Glyphs[0]
		if g.Attrs["content"] != "hunter2" || len(g.Secret) != 1 {
			t.Errorf("%s: the file's content is %v, sensitive %v", name, g.Attrs["content"], g.Secret)
		}
	}

	whole := sealedFor(t, key.Recipient(), values, false)
	for _, c := range []struct{ name, identity, says string }{
		{write("none", whole), "", "it is encrypted, and no key was given"},
		{write("foreign", whole), write("other", []byte(other.String())), "no key in "},
		{write("empty", whole), write("nokey", []byte("hello\n")), "it holds no age key"},
		{write("short", whole[:len(whole)-5]), o.Identity, "it is damaged, or cut short"},
		{write("wrong", sealedFor(t, key.Recipient(), "password = hunter2 x", false)), o.Identity, ""},
	} {
		o := o
		o.VarFiles, o.Identity = []string{c.name}, c.identity
		_, err := Load(scroll, o)
		if err == nil || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s: %v, want %q", filepath.Base(c.name), err, c.says)
		}
		if err != nil && strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: the error shows the secret: %v", filepath.Base(c.name), err)
		}
	}
}

func TestAnEncryptedFileIsNeitherQuotedNorFormatted(t *testing.T) {
	dir := t.TempDir()
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	for _, armored := range []bool{false, true} {
		sealed := sealedFor(t, key.Recipient(), "pw = \"a%{hunter}\"\n", armored)
		for name, text := range map[string]string{"key": key.String(), "s.hcl": "name = \"s\"\nvariable \"pw\" {}\n", "s.auto.vars.hcl": string(sealed)} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		_, err := Load(dir, Options{Identity: filepath.Join(dir, "key")})
		if err == nil || strings.Contains(err.Error(), "hunter") || !strings.Contains(err.Error(), "%%{") {
			t.Errorf("the mistake is told as: %v", err)
		}
		if _, next, err := FormatFile(filepath.Join(dir, "s.auto.vars.hcl")); err != nil || !bytes.Equal(next, sealed) {
			t.Errorf("fmt does not leave the file alone: %v", err)
		}
	}
}

func TestAnSSHKeyOpensVariablesUnlessItHasAPassphrase(t *testing.T) {
	private := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	key, keyErr := agessh.NewEd25519Identity(private)
	open, openErr := ssh.MarshalPrivateKey(private, "")
	locked, lockedErr := ssh.MarshalPrivateKeyWithPassphrase(private, "", []byte("sesame"))
	dir := t.TempDir()
	if err := errors.Join(keyErr, openErr, lockedErr,
		os.WriteFile(filepath.Join(dir, "s.hcl"), []byte("variable \"pw\" {}\nfile \"/etc/p\" {\n  content = var.pw\n}\n"), 0o600),
		os.WriteFile(filepath.Join(dir, "s.auto.vars.hcl"), sealedFor(t, key.Recipient(), "pw = \"hunter2\"\n", true), 0o600),
	); err != nil {
		t.Fatal(err)
	}
	load := func(block *pem.Block) (*Scroll, error) {
		return Load(dir, Options{Kinds: testKinds(), Identity: "id_ed25519", ReadIdentity: func() ([]byte, error) { return pem.EncodeToMemory(block), nil }})
	}
	if s, err := load(open); err != nil || s.Leaves[0].Glyphs[0].Attrs["content"] != "hunter2" {
		t.Errorf("the key without a passphrase: %v", err)
	}
	if _, err := load(locked); err == nil || !strings.Contains(err.Error(), "it has a passphrase") {
		t.Errorf("the key with a passphrase: %v", err)
	}
}
