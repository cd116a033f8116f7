package repository

import (
	"crypto/sha1" // OpenPGP v4 fingerprints are SHA-1 hashes
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/port"
	"golem/scrolls"
)

// checkKey refuses a key that cannot be parsed, or that does not match the declared fingerprint.
func checkKey(args arguments) []scrolls.Problem {
	wrong := func(attr, summary, format string, args ...any) []scrolls.Problem {
		return []scrolls.Problem{{Attr: attr, Summary: summary, Detail: fmt.Sprintf(format, args...)}}
	}
	if args.key == "" {
		if args.hasFingerprint {
			return wrong("fingerprint", "Argument does not apply here", "It is the fingerprint of a key. Write the key, too.")
		}
		return nil
	}
	prints, err := fingerprints(args.key)
	switch {
	case err != nil:
		return wrong("key", "Not a public key", "%s Write its text, which begins with \"-----BEGIN PGP PUBLIC KEY BLOCK-----\". %s", port.Sentence(err), armorAdvice)
	case args.hasFingerprint && !slices.Equal(sorted(prints), sorted(splitPrints(args.fingerprint))):
		return wrong("fingerprint", "Key has another fingerprint",
			"The key has %s, not %s. Either it is not the archive's, or the archive has a new one: look at what its owner publishes.",
			strings.Join(prints, " and "), strings.Join(splitPrints(args.fingerprint), " and "))
	}
	return nil
}

const armorAdvice = "To make that text of a binary key, run `gpg --no-default-keyring --keyring ./FILE --export --armor`."

// splitPrints splits text into fingerprints. It ignores spaces and commas.
func splitPrints(text string) []string {
	var all []string
	for one := range slices.Chunk([]rune(strings.ToUpper(strings.Join(strings.Fields(strings.ReplaceAll(text, ",", " ")), ""))), 2*sha1.Size) {
		all = append(all, string(one))
	}
	return all
}

func sorted(all []string) []string { return slices.Sorted(slices.Values(all)) }

// keyText returns the declared key with Unix line endings, which apt requires.
func keyText(args arguments) string { return withLF(args.key) }

func withLF(text string) string { return strings.ReplaceAll(text, "\r\n", "\n") }

const blockBegins, blockEnds = "-----BEGIN PGP PUBLIC KEY BLOCK-----\n", "\n-----END PGP PUBLIC KEY BLOCK-----"

// fingerprints returns the fingerprints of the primary keys in ASCII-armored text (RFC 9580), which may have several blocks.
func fingerprints(text string) ([]string, error) {
	blocks := strings.Split(strings.ReplaceAll(text, "\r", ""), blockBegins)[1:]
	if len(blocks) == 0 {
		return nil, errors.New("it is not written as text")
	}
	var all []string
	for _, block := range blocks {
		data, err := unarmored(block)
		for err == nil && len(data) > 0 {
			var tag byte
			var body []byte
			if tag, body, data, err = packet(data); err != nil || tag != 6 {
				continue
			}
			if len(body) == 0 || body[0] != 4 {
				return nil, errors.New("it is a key of a version that apt does not read")
			}
			sum := sha1.Sum(slices.Concat([]byte{0x99}, binary.BigEndian.AppendUint16(nil, uint16(len(body))), body))
			all = append(all, fmt.Sprintf("%X", sum))
		}
		if err != nil {
			return nil, err
		}
	}
	if len(all) == 0 {
		return nil, errors.New("there is no public key in it")
	}
	return all, nil
}

// unarmored decodes an ASCII-armored block.
func unarmored(block string) ([]byte, error) {
	body, _, ends := strings.Cut(block, blockEnds)
	_, body, headed := strings.Cut("\n"+body, "\n\n")
	if !ends || !headed {
		return nil, errors.New("it is cut off")
	}
	if sum := strings.LastIndex(body, "\n="); sum >= 0 {
		body = body[:sum]
	}
	data, err := base64.StdEncoding.DecodeString(strings.Join(strings.Fields(body), ""))
	if err != nil {
		return nil, errDamaged
	}
	return data, nil
}

var errDamaged = errors.New("it is damaged")

// packet parses the first OpenPGP packet in data, and also returns the remaining bytes.
func packet(data []byte) (tag byte, body, rest []byte, err error) {
	if len(data) < 2 || data[0]&0x80 == 0 {
		return 0, nil, nil, errDamaged
	}
	head, size := 2, int(data[1])
	number := func(at, bytes int) bool {
		if len(data) < at+bytes {
			return false
		}
		head, size = at+bytes, 0
		for _, b := range data[at:head] {
			size = size<<8 | int(b)
		}
		return true
	}
	ok := true
	tag = data[0] & 0x3f
	if data[0]&0x40 == 0 {
		tag >>= 2
		ok = data[0]&3 < 3 && number(1, 1<<(data[0]&3))
	} else if size >= 192 && size < 224 {
		if ok = number(1, 2); ok {
			size = size - 192<<8 + 192
		}
	} else if size >= 224 {
		ok = size == 255 && number(2, 4)
	}
	if !ok || size > len(data)-head {
		return 0, nil, nil, errDamaged
	}
	return tag, data[head : head+size], data[head+size:], nil
}
