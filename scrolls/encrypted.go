package scrolls

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"filippo.io/age"
	"filippo.io/age/agessh"
	"filippo.io/age/armor"
	"golang.org/x/crypto/ssh"
)

// ageHeaders are the prefixes of a file encrypted with age, binary and armored.
var ageHeaders = [][]byte{[]byte("age-encryption.org/v1\n"), []byte(armor.Header)}

func isEncrypted(src []byte) bool {
	return slices.ContainsFunc(ageHeaders, func(head []byte) bool { return bytes.HasPrefix(bytes.TrimLeft(src, "\r\n \t"), head) })
}

// A decryptError explains why an encrypted variable file cannot be decrypted, with a hint for the user.
type decryptError struct{ text, hint string }

func (e *decryptError) Error() string { return e.text }

// Hint returns advice on how to fix the error.
func (e *decryptError) Hint() string { return e.hint }

// readVariables reads a variable file, and decrypts it with the user's keys if needed. sealed reports that the file was
// encrypted, which makes all its values sensitive.
func (s *sourceFiles) readVariables(name string) (src []byte, sealed bool, err error) {
	if s.opts.Piped != nil && slices.Contains(s.opts.VarFiles, name) {
		src, err = s.opts.Piped(name)
	}
	if src == nil && err == nil {
		s.trackPath(name)
		src, err = readBytes("variables", name)
	}
	if err != nil {
		return nil, false, err
	}
	if sealed = isEncrypted(src); sealed {
		if src, err = s.decrypt(name, src); err != nil {
			return nil, true, err
		}
	}
	return src, sealed, nil
}

func noKeyError(name string) error {
	return &decryptError{
		fmt.Sprintf("read variables %s: it is encrypted, and no key was given", name),
		"name the file with your age key: --identity FILE, or GOLEM_IDENTITY",
	}
}

// CheckKey returns Load's "no key" error early, if a variable file for the scroll at path is encrypted and o.Identity
// is empty. It leaves all other errors to Load.
func CheckKey(path string, o Options) error {
	if o.Identity != "" {
		return nil
	}
	s := &sourceFiles{opts: &o}
	_, files, _ := s.findFiles(path)
	if o.Member != nil {
		for _, source := range o.Member.vars {
			files = append(files, source.files...)
		}
	}
	for _, name := range append(files, o.VarFiles...) {
		if _, sealed, _ := s.readVariables(name); sealed {
			return noKeyError(name)
		}
	}
	return nil
}

func (s *sourceFiles) decrypt(name string, src []byte) ([]byte, error) {
	if s.opts.Identity == "" {
		return nil, noKeyError(name)
	}
	s.trackPath(s.opts.Identity)
	keys, err := s.readIdentities()
	if err != nil {
		return nil, err
	}
	in := io.Reader(bytes.NewReader(src))
	if !bytes.HasPrefix(src, ageHeaders[0]) {
		in = armor.NewReader(in)
	}
	out, err := age.Decrypt(in, keys...)
	if err == nil {
		src, err = io.ReadAll(io.LimitReader(out, maxSourceFile))
	}
	switch {
	case errors.As(err, new(*age.NoIdentityMatchError)):
		return nil, &decryptError{fmt.Sprintf("read variables %s: no key in %s opens it", name, s.opts.Identity), "encrypt it to this key, too: age -r RECIPIENT, for each who may read it"}
	case err != nil:
		return nil, fmt.Errorf("read variables %s: decrypt it: it is damaged, or cut short", name)
	}
	return src, nil
}

// readIdentities reads the decryption keys in Options.Identity: age keys, or one private ssh key.
func (s *sourceFiles) readIdentities() ([]age.Identity, error) {
	name, read := s.opts.Identity, s.opts.ReadIdentity
	if read == nil {
		read = func() ([]byte, error) { return os.ReadFile(name) }
	}
	text, err := read()
	if err != nil {
		return nil, fmt.Errorf("read identity %s: %w", name, unwrapPathError(err))
	}
	if keys, err := age.ParseIdentities(bytes.NewReader(text)); err == nil {
		return keys, nil
	}
	key, err := agessh.ParseIdentity(text)
	switch {
	case isEncrypted(text) || errors.As(err, new(*ssh.PassphraseMissingError)):
		return nil, &decryptError{
			fmt.Sprintf("read identity %s: it has a passphrase, and golem asks for none", name),
			"let age ask for it: --var-file <(age -d -i KEY FILE)",
		}
	case err != nil:
		return nil, &decryptError{fmt.Sprintf("read identity %s: it holds no age key", name), "age-keygen makes one; a private ssh key works, too (ed25519 or RSA)"}
	}
	return []age.Identity{key}, nil
}
