// Package agefile reads and writes the files of variables that age has encrypted.
//
// agefile.go decrypts a file, recipients.go encrypts one, and header.go tells which keys can read it.
package agefile

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"filippo.io/age"
	"filippo.io/age/agessh"
	"filippo.io/age/armor"
	"golang.org/x/crypto/ssh"

	"golem/internal/bounded"
	"golem/internal/pattern"
)

const binaryHeader = "age-encryption.org/v1\n"

// IsEncrypted reports whether src begins like an age file, binary or armored, or like git's conflict of such files.
func IsEncrypted(src []byte) bool {
	src = bytes.TrimLeft(withoutBOM(src), "\r\n \t")
	if ConflictMarkAt(src) == 0 {
		return bytes.Contains(src, []byte("\n"+armor.Header)) || bytes.Contains(src, []byte("\n"+binaryHeader))
	}
	return IsBinary(src) || bytes.HasPrefix(src, []byte(armor.Header))
}

func withoutBOM(text []byte) []byte { return bytes.TrimPrefix(text, []byte("\uFEFF")) }

var conflictMark = pattern.Of(`(?m)^(<{7,}|={7,}|>{7,}|\|{7,})( .*)?\r?$`)

// ConflictMarkAt returns the offset of the first line that is one of git's conflict marks, or -1.
func ConflictMarkAt(text []byte) int {
	if found := conflictMark().FindIndex(text); found != nil {
		return found[0]
	}
	return -1
}

// CheckMerged returns an error if git has left its conflict marks in src, the content of the named age file.
func CheckMerged(name string, src []byte) error {
	if ConflictMarkAt(withoutBOM(src)) < 0 {
		return nil
	}
	return &hintedError{
		fmt.Sprintf("read variables %s: it has git's conflict marks", name),
		"set up git as golem explain secrets says, and merge the file again: git checkout --merge FILE; or keep one side: git checkout --ours FILE",
	}
}

// IsBinary reports whether src begins like an age file without armor.
func IsBinary(src []byte) bool { return bytes.HasPrefix(src, []byte(binaryHeader)) }

// A hintedError is an error with advice on how to fix it.
type hintedError struct{ text, hint string }

func (e *hintedError) Error() string { return e.text }

// Hint returns the advice.
func (e *hintedError) Hint() string { return e.hint }

// A lockedError reports that the user has no key for a file.
type lockedError struct{ hintedError }

// IsLocked reports whether err only says that the user has no key for a file.
func IsLocked(err error) bool { return errors.As(err, new(*lockedError)) }

// NoKeyError reports that the named file is encrypted, and the user gave no key.
func NoKeyError(name string) error {
	return &lockedError{hintedError{
		fmt.Sprintf("read variables %s: it is encrypted, and no key was given", name),
		"name the file with your age key: --identity FILE, or GOLEM_IDENTITY",
	}}
}

// Keys are the private keys in one file. The zero value has none.
type Keys struct {
	path string
	all  []age.Identity
}

// ParseKeys parses the text of the file at path: age keys, or one private ssh key.
func ParseKeys(path string, text []byte) (Keys, error) {
	text = withoutBOM(text)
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
	if err := CheckMerged(name, src); err != nil {
		return nil, err
	}
	if len(k.all) == 0 {
		return nil, NoKeyError(name)
	}
	out, err := age.Decrypt(withoutArmor(src), k.all...)
	if err == nil {
		text, err = io.ReadAll(out)
	}
	switch {
	case errors.As(err, new(*age.NoIdentityMatchError)):
		return nil, &lockedError{hintedError{
			fmt.Sprintf("read variables %s: no key in %s opens it", name, k.path),
			"add your public key to recipients.txt, and let somebody who can read the file run golem vars rekey",
		}}
	case err != nil:
		return nil, damagedError(name)
	}
	return text, nil
}

func damagedError(name string) error {
	return &hintedError{fmt.Sprintf("read variables %s: decrypt it: it is damaged, or cut short", name), "restore it from git, or from a backup"}
}

func withoutArmor(src []byte) io.Reader {
	if IsBinary(src) {
		return bytes.NewReader(src)
	}
	return armor.NewReader(bytes.NewReader(withoutBOM(src)))
}

// maxKeyFile limits the size of an identity or a list of recipients.
const maxKeyFile = 16 << 20

// ReadKeyFile reads an identity or a list of recipients, which may be a pipe. Each error is a *fs.PathError.
func ReadKeyFile(path string) ([]byte, error) { return bounded.ReadFile(path, maxKeyFile) }
