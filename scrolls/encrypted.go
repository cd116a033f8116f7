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

// What a file begins with that age encrypted, as it is and as text.
var ageHeads = [][]byte{[]byte("age-encryption.org/v1\n"), []byte(armor.Header)}

// encrypted reports whether age encrypted a file.
func encrypted(src []byte) bool {
	return slices.ContainsFunc(ageHeads, func(head []byte) bool { return bytes.HasPrefix(bytes.TrimLeft(src, "\r\n \t"), head) })
}

// A sealedError says why an encrypted file of variables stays closed, and what opens it.
type sealedError struct{ text, hint string }

func (e *sealedError) Error() string { return e.text }

// Hint says what to do.
func (e *sealedError) Hint() string { return e.hint }

// readVariables reads a file of variables. One that age encrypted is opened with the user's keys, and sealed says that all
// in it is secret.
func (l *loader) readVariables(name string) (src []byte, sealed bool, err error) {
	const what = "variables"
	if l.o.Piped != nil && slices.Contains(l.o.VarFiles, name) {
		src, err = l.o.Piped(name)
	}
	if src == nil && err == nil {
		l.note(name)
		src, err = readBytes(what, name)
	}
	if err != nil {
		return nil, false, err
	}
	if sealed = encrypted(src); sealed {
		if src, err = l.unseal(name, src); err != nil {
			return nil, true, err
		}
	}
	src, err = textOf(what, name, src)
	return unixLines(src), sealed, err
}

func noKeyError(name string) error {
	return &sealedError{
		fmt.Sprintf("read variables %s: it is encrypted, and no key was given", name),
		"name the file with your age key: --identity FILE, or GOLEM_IDENTITY",
	}
}

// CheckKey returns the error that Load would, if the scroll at a path has an encrypted file of variables and the options have no
// key. It leaves all other errors to Load.
func CheckKey(path string, o Options) error {
	if o.Identity != "" {
		return nil
	}
	l := &loader{s: &Scroll{}, o: o}
	_, files, _ := l.find(path)
	if o.Member != nil {
		for _, source := range o.Member.vars {
			files = append(files, source.files...)
		}
	}
	for _, name := range append(files, o.VarFiles...) {
		if _, sealed, _ := l.readVariables(name); sealed {
			return noKeyError(name)
		}
	}
	return nil
}

// unseal decrypts a file of variables.
func (l *loader) unseal(name string, src []byte) ([]byte, error) {
	if l.o.Identity == "" {
		return nil, noKeyError(name)
	}
	l.note(l.o.Identity)
	keys, err := l.identities()
	if err != nil {
		return nil, err
	}
	in := io.Reader(bytes.NewReader(src))
	if !bytes.HasPrefix(src, ageHeads[0]) {
		in = armor.NewReader(in)
	}
	out, err := age.Decrypt(in, keys...)
	if err == nil {
		src, err = io.ReadAll(io.LimitReader(out, maxSourceFile))
	}
	switch {
	case errors.As(err, new(*age.NoIdentityMatchError)):
		return nil, &sealedError{fmt.Sprintf("read variables %s: no key in %s opens it", name, l.o.Identity), "encrypt it to this key, too: age -r RECIPIENT, for each who may read it"}
	case err != nil:
		return nil, fmt.Errorf("read variables %s: decrypt it: it is damaged, or cut short", name)
	}
	return src, nil
}

// identities reads the keys that open encrypted files: age's own, or one ssh key.
func (l *loader) identities() ([]age.Identity, error) {
	name, read := l.o.Identity, l.o.ReadIdentity
	if read == nil {
		read = func() ([]byte, error) { return os.ReadFile(name) }
	}
	text, err := read()
	if err != nil {
		return nil, fmt.Errorf("read identity %s: %w", name, bare(err))
	}
	if keys, err := age.ParseIdentities(bytes.NewReader(text)); err == nil {
		return keys, nil
	}
	key, err := agessh.ParseIdentity(text)
	switch {
	case encrypted(text) || errors.As(err, new(*ssh.PassphraseMissingError)):
		return nil, &sealedError{
			fmt.Sprintf("read identity %s: it has a passphrase, and golem asks for none", name),
			"let age ask for it: --var-file <(age -d -i KEY FILE)",
		}
	case err != nil:
		return nil, &sealedError{fmt.Sprintf("read identity %s: it holds no age key", name), "age-keygen makes one; a private ssh key works, too (ed25519 or RSA)"}
	}
	return []age.Identity{key}, nil
}
