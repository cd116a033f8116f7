// Package agefile reads and writes the files of variables that age has encrypted.
package agefile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"

	"filippo.io/age"
	"filippo.io/age/agessh"
	"filippo.io/age/armor"
	"golang.org/x/crypto/ssh"
)

const binaryHeader = "age-encryption.org/v1\n"

// IsEncrypted reports whether src begins like an age file, binary or armored.
func IsEncrypted(src []byte) bool {
	src = bytes.TrimLeft(src, "\r\n \t")
	return IsBinary(src) || bytes.HasPrefix(src, []byte(armor.Header))
}

// IsBinary reports whether src begins like an age file without armor.
func IsBinary(src []byte) bool { return bytes.HasPrefix(src, []byte(binaryHeader)) }

// A hintedError is an error with advice on how to fix it.
type hintedError struct{ text, hint string }

func (e *hintedError) Error() string { return e.text }

// Hint returns the advice.
func (e *hintedError) Hint() string { return e.hint }

// NoKeyError reports that the named file is encrypted, and the user gave no key.
func NoKeyError(name string) error {
	return &hintedError{
		fmt.Sprintf("read variables %s: it is encrypted, and no key was given", name),
		"name the file with your age key: --identity FILE, or GOLEM_IDENTITY",
	}
}

// Keys are the private keys in one file. The zero value has none.
type Keys struct {
	path string
	all  []age.Identity
}

// ParseKeys parses the text of the file at path: age keys, or one private ssh key.
func ParseKeys(path string, text []byte) (Keys, error) {
	if all, err := age.ParseIdentities(bytes.NewReader(text)); err == nil {
		return Keys{path, all}, nil
	}
	key, err := agessh.ParseIdentity(text)
	switch {
	case IsEncrypted(text) || errors.As(err, new(*ssh.PassphraseMissingError)):
		return Keys{}, &hintedError{
			fmt.Sprintf("read identity %s: it has a passphrase, and golem asks for none", path),
			"let age ask for it: --var-file <(age -d -i KEY FILE)",
		}
	case err != nil:
		return Keys{}, &hintedError{fmt.Sprintf("read identity %s: it holds no age key", path), "age-keygen makes one; a private ssh key works, too (ed25519 or RSA)"}
	}
	return Keys{path, []age.Identity{key}}, nil
}

// Decrypt returns the clear text of src, which is the content of the named file.
func (k Keys) Decrypt(name string, src []byte) (text []byte, err error) {
	if len(k.all) == 0 {
		return nil, NoKeyError(name)
	}
	in := io.Reader(bytes.NewReader(src))
	if !IsBinary(src) {
		in = armor.NewReader(in)
	}
	out, err := age.Decrypt(in, k.all...)
	if err == nil {
		text, err = io.ReadAll(out)
	}
	switch {
	case errors.As(err, new(*age.NoIdentityMatchError)):
		return nil, &hintedError{
			fmt.Sprintf("read variables %s: no key in %s opens it", name, k.path),
			"add your public key to recipients.txt, and let somebody who can read the file run golem vars rekey",
		}
	case err != nil:
		return nil, fmt.Errorf("read variables %s: decrypt it: it is damaged, or cut short", name)
	}
	return text, nil
}

// Recipients are the public keys in one file.
type Recipients struct {
	Path string
	all  []age.Recipient
}

// ParseRecipients parses the text of the file at path, as age -R does. No error quotes a line, which may be a private key.
func ParseRecipients(path string, text []byte) (*Recipients, error) {
	r := &Recipients{Path: path}
	for i, line := range strings.Split(string(text), "\n") {
		if line = strings.TrimSpace(line); line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		if keys, err := age.ParseRecipients(strings.NewReader(line)); err == nil {
			r.all = append(r.all, keys...)
		} else if key, err := agessh.ParseRecipient(line); err == nil {
			r.all = append(r.all, key)
		} else {
			return nil, &hintedError{
				fmt.Sprintf("read recipients %s: line %d is no public key that golem can use", path, i+1),
				"write the output of age-keygen -y KEY, or a public ssh key (ed25519 or RSA); golem runs no plugins of age",
			}
		}
	}
	if len(r.all) == 0 {
		return nil, &hintedError{fmt.Sprintf("read recipients %s: it has no key", path), "add yours: age-keygen -y KEY >> " + path}
	}
	return r, nil
}

// Len returns the number of keys.
func (r *Recipients) Len() int { return len(r.all) }

// Encrypt returns text as an age file for all recipients.
func (r *Recipients) Encrypt(text []byte, isBinary bool) ([]byte, error) {
	var file bytes.Buffer
	out, finish := io.Writer(&file), func() error { return nil }
	if !isBinary {
		armored := armor.NewWriter(out)
		out, finish = armored, armored.Close
	}
	in, err := age.Encrypt(out, r.all...)
	if err == nil {
		_, err = in.Write(text)
		err = errors.Join(err, in.Close(), finish())
	}
	if err != nil {
		return nil, fmt.Errorf("encrypt for %s: %w", r.Path, err)
	}
	return file.Bytes(), nil
}
