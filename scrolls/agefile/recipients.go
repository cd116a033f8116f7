package agefile

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"filippo.io/age"
	"filippo.io/age/agessh"
	"filippo.io/age/armor"
	"golang.org/x/crypto/ssh"
)

// A Recipient is one public key.
type Recipient struct {
	Line        int // in Recipients.Path
	key         age.Recipient
	fingerprint fingerprint
}

// A fingerprint is the start of the SHA-256 of a public key, without its comment.
type fingerprint [16]byte

func fingerprintOf(key []byte) fingerprint {
	sum := sha256.Sum256(key)
	return fingerprint(sum[:len(fingerprint{})])
}

// Recipients are the public keys in one file.
type Recipients struct {
	Path string
	All  []Recipient
}

// ParseRecipients parses the text of the file at path, as age -R does. No error quotes a line, which may be a private key.
func ParseRecipients(path string, text []byte) (*Recipients, error) {
	text = withoutBOM(text)
	if ConflictMarkAt(text) >= 0 {
		return nil, &hintedError{
			fmt.Sprintf("read recipients %s: it has git's conflict marks", path),
			"keep the keys that both branches want, and delete the lines with <<<<<<<, ======= and >>>>>>>",
		}
	}
	r := &Recipients{Path: path}
	for i, line := range strings.Split(string(text), "\n") {
		if line = strings.TrimSpace(line); line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		key, sum, err := parseRecipient(line)
		if err != nil {
			return nil, &hintedError{
				fmt.Sprintf("read recipients %s: line %d is no public key that golem can use", path, i+1),
				"write the output of age-keygen -y KEY, or a public ssh key (ed25519 or RSA); golem runs no plugins of age",
			}
		}
		r.All = append(r.All, Recipient{i + 1, key, sum})
	}
	if len(r.All) == 0 {
		return nil, &hintedError{fmt.Sprintf("read recipients %s: it has no key", path), "add yours: age-keygen -y KEY >> " + path}
	}
	return r, nil
}

func parseRecipient(line string) (age.Recipient, fingerprint, error) {
	if keys, err := age.ParseRecipients(strings.NewReader(line)); err == nil {
		return keys[0], fingerprintOf([]byte(line)), nil
	}
	public, _, _, _, err := ssh.ParseAuthorizedKey([]byte(line))
	if err != nil {
		return nil, fingerprint{}, err
	}
	key, err := agessh.ParseRecipient(line)
	return key, fingerprintOf(public.Marshal()), err
}

// Len returns the number of keys.
func (r *Recipients) Len() int { return len(r.All) }

// Encrypt returns text as an age file for all recipients. The file's header lists their fingerprints.
func (r *Recipients) Encrypt(text []byte, isBinary bool) ([]byte, error) {
	var file bytes.Buffer
	out, finish := io.Writer(&file), func() error { return nil }
	if !isBinary {
		armored := armor.NewWriter(out)
		out, finish = armored, armored.Close
	}
	var keys []age.Recipient
	list := &age.Stanza{Type: listType}
	for _, recipient := range r.All {
		keys, list.Body = append(keys, recipient.key), append(list.Body, recipient.fingerprint[:]...)
	}
	if last := len(keys) - 1; last >= 0 {
		keys[last] = listingRecipient{keys[last], list}
	}
	in, err := age.Encrypt(out, keys...)
	if err == nil {
		_, err = in.Write(text)
		err = errors.Join(err, in.Close(), finish())
	}
	if err != nil {
		return nil, fmt.Errorf("encrypt for %s: %w", r.Path, err)
	}
	return file.Bytes(), nil
}

// A listingRecipient adds the list of fingerprints to a key's stanzas. The list is no recipient of its own, because age
// would refuse to combine that with post-quantum keys.
type listingRecipient struct {
	age.Recipient
	list *age.Stanza
}

// WrapWithLabels implements age.RecipientWithLabels.
func (r listingRecipient) WrapWithLabels(fileKey []byte) (stanzas []*age.Stanza, labels []string, err error) {
	if labelled, ok := r.Recipient.(age.RecipientWithLabels); ok {
		stanzas, labels, err = labelled.WrapWithLabels(fileKey)
	} else {
		stanzas, err = r.Wrap(fileKey)
	}
	return append(slices.Clip(stanzas), r.list), labels, err
}
