// Package privatekey recognizes a file that holds a private key, by its name, its mode and its text. No program can make
// the same key again, so such a file is never a cache (docs/design/change-sets.md).
package privatekey

import (
	"io"
	"path"
	"slices"
	"strings"
	"unicode"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/host/pathclass"
)

// maxSize is the size of the largest key file. It allows for a chain of certificates beside the key.
const maxSize = 64 << 10

// keyText matches a key of PEM, OpenSSH, PGP, OpenVPN, DNSSEC, age, PuTTY or WireGuard.
var keyText = pattern.Of(`(?m)^\s*(?:-----BEGIN [A-Za-z0-9 ]*(?:PRIVATE KEY|Static key)|Private-key-format:|AGE-SECRET-KEY-(?:PQ-)?1|` +
	`PuTTY-User-Key-File-|PrivateKey\s*=\s*[A-Za-z0-9+/]{43}=)`)

// Is reports whether the file n is a private key. It reads the text through n.Data or n.Src; see OnHost. If the text is
// unreadable, as in a plan without root, the name and the mode decide.
func Is(at string, n host.Node) bool {
	if n.Type != host.File || n.Size == 0 || n.Size > maxSize {
		return false
	}
	const othersRead = 0o004
	name, isClosed := strings.ToLower(path.Base(at)), n.Mode&othersRead == 0
	switch ext := path.Ext(name); {
	case isHash(name), !isClosed && isPublished(at):
		return false
	case ext == ".private":
		return true
	case ext == ".key":
		return isClosed || !strings.Contains(textOf(n), "PUBLIC KEY")
	case isClosed:
		return isNamedLikeKey(name) || keyText().MatchString(textOf(n))
	default:
		return slices.Contains([]string{"", ".pem", ".asc", ".txt", ".conf"}, ext) && keyText().MatchString(textOf(n))
	}
}

// InCache reports whether the file n is a private key at a path that pathclass takes for a cache. A key in /run is none
// of these, because its program makes a new one at each boot.
func InCache(at string, n host.Node) bool {
	return pathclass.IsCache(at) && !host.Beneath(at, "/run") && Is(at, n)
}

// OnHost returns n with the host's file as the source of its text.
func OnHost(h *host.Host, at string, n host.Node) host.Node {
	n.Src = func() (io.ReadCloser, error) { return h.OpenAt(at) }
	return n
}

// isHash reports whether a name is a hash, as are those of the many entries of nginx's or pip's cache.
func isHash(name string) bool { return len(name) >= 8 && strings.Trim(name, "0123456789abcdef-") == "" }

// isPublished reports whether a path is in a directory of downloaded code, whose keys are samples, or of public keys.
func isPublished(at string) bool {
	return pathclass.HasElement(at, "node_modules", "site-packages", "dist-packages", "vendor", "testdata", "fixtures", "keyrings", "apt")
}

func isNamedLikeKey(name string) bool {
	words := strings.FieldsFunc(name, func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
	isKeyWord := func(word string) bool {
		return slices.Contains([]string{"key", "private", "privkey", "privatekey", "secret", "pem", "p12", "pfx", "jks", "keystore"}, word)
	}
	return slices.ContainsFunc(words, isKeyWord)
}

// textOf returns a file's content, or "" if that is unreadable.
func textOf(n host.Node) string {
	if n.Data != nil || n.Src == nil {
		return string(n.Data)
	}
	src, err := n.Src()
	if err != nil {
		return ""
	}
	defer src.Close()
	text, _ := io.ReadAll(io.LimitReader(src, maxSize)) // a part of the text may still show a key
	return string(text)
}
