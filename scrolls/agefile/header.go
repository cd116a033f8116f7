package agefile

import (
	"errors"
	"slices"
	"strings"

	"filippo.io/age"
)

// listType is the type of the stanza that lists the fingerprints of a file's recipients, since the stanza of an age key
// does not name that key. age ignores stanzas that it does not know.
const listType = "golem-recipients"

// A Header tells which keys can read an age file.
type Header struct {
	stanzas []*age.Stanza // one for each recipient
	listed  []fingerprint // nil if another program has encrypted the file
}

// ReadHeader parses the header of src, which is the content of the named file. It needs no key.
func ReadHeader(name string, src []byte) (*Header, error) {
	if err := CheckMerged(name, src); err != nil {
		return nil, err
	}
	var found stanzaCollector
	if _, err := age.Decrypt(withoutArmor(src), &found); !errors.As(err, new(*age.NoIdentityMatchError)) {
		return nil, damagedError(name)
	}
	h := &Header{}
	var list []byte
	for _, stanza := range found {
		switch {
		case stanza.Type == listType:
			list = stanza.Body
		case !strings.HasSuffix(stanza.Type, "-grease"): // rage adds a stanza that nobody can open
			h.stanzas = append(h.stanzas, stanza)
		}
	}
	if size := len(fingerprint{}); len(list) == size*len(h.stanzas) {
		for sum := range slices.Chunk(list, size) {
			h.listed = append(h.listed, fingerprint(sum))
		}
	}
	return h, nil
}

// A stanzaCollector is an age.Identity that opens no file, and keeps the stanzas that it was offered.
type stanzaCollector []*age.Stanza

// Unwrap implements age.Identity.
func (c *stanzaCollector) Unwrap(stanzas []*age.Stanza) ([]byte, error) {
	*c = stanzas
	return nil, age.ErrIncorrectIdentity
}

// ListsRecipients reports whether golem has encrypted the file, so that AccessOf is never Unknown.
func (h *Header) ListsRecipients() bool { return h.listed != nil }

// An Access says whether a key can read a file.
type Access int

const (
	Unknown Access = iota // the header does not name its age keys, and the key is not the user's
	Denied
	Granted
)

func grantedIf(canRead bool) Access {
	if canRead {
		return Granted
	}
	return Denied
}

// AccessOf tells whether the recipient r can decrypt the file. The argument own holds the user's private keys, and may be empty.
func (h *Header) AccessOf(r Recipient, own Keys) Access {
	if h.ListsRecipients() {
		return grantedIf(slices.Contains(h.listed, r.fingerprint))
	}
	const fileKeySize = 16
	probe, err := r.key.Wrap(make([]byte, fileKeySize))
	if err != nil {
		return Unknown
	}
	for _, key := range own.all {
		if _, err := key.Unwrap(probe); err == nil {
			_, err = key.Unwrap(h.stanzas)
			return grantedIf(err == nil)
		}
	}
	isSSH := strings.HasPrefix(probe[0].Type, "ssh-") // the first argument of such a stanza is a hash of the key
	mayMatch := slices.ContainsFunc(h.stanzas, func(s *age.Stanza) bool {
		hasSameHash := len(s.Args) > 0 && s.Args[0] == probe[0].Args[0]
		return s.Type == probe[0].Type && (hasSameHash || !isSSH)
	})
	if mayMatch && !isSSH {
		return Unknown
	}
	return grantedIf(mayMatch)
}

// MayAdd reports whether the file may have a key that is neither in r nor in an older version of the file. older may be nil.
func (h *Header) MayAdd(older *Header, r *Recipients, own Keys) bool {
	added := *h
	if older != nil && h.ListsRecipients() {
		added.listed = slices.DeleteFunc(slices.Clone(h.listed), func(sum fingerprint) bool { return slices.Contains(older.listed, sum) })
	}
	return added.CountOthers(r, own) > 0
}

// CountOthers returns the number of the file's keys that are not in r. Unless ListsRecipients, there may be more.
func (h *Header) CountOthers(r *Recipients, own Keys) (count int) {
	if h.ListsRecipients() {
		for _, sum := range h.listed {
			if !slices.ContainsFunc(r.All, func(key Recipient) bool { return key.fingerprint == sum }) {
				count++
			}
		}
		return count
	}
	count = len(h.stanzas)
	for _, key := range r.All {
		if h.AccessOf(key, own) != Denied {
			count--
		}
	}
	return max(count, 0)
}
