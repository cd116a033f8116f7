package scrolls

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"filippo.io/age"
	"filippo.io/age/armor"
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

// unseal decrypts a file of variables.
func (l *loader) unseal(name string, src []byte) ([]byte, error) {
	if l.o.Identity == "" {
		return nil, &sealedError{
			fmt.Sprintf("read variables %s: it is encrypted, and no key was given", name),
			"name the file with your age key: --identity FILE, or GOLEM_IDENTITY",
		}
	}
	l.note(l.o.Identity)
	f, err := l.openIdentity()
	if err != nil {
		return nil, fmt.Errorf("read identity %s: %w", l.o.Identity, bare(err))
	}
	defer f.Close()
	keys, err := age.ParseIdentities(f)
	if err != nil {
		return nil, &sealedError{fmt.Sprintf("read identity %s: it holds no age key", l.o.Identity), "age-keygen makes one; a passphrase or an ssh key cannot be used here"}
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

func (l *loader) openIdentity() (io.ReadCloser, error) {
	if l.o.ReadIdentity == nil {
		return os.Open(l.o.Identity)
	}
	text, err := l.o.ReadIdentity()
	return io.NopCloser(bytes.NewReader(text)), err
}
