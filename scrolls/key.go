package scrolls

import (
	"fmt"
	"path"
	"strings"
	"unicode"
	"unicode/utf8"
)

// MakeKey builds the key "kind:part:part". Within a part, it percent-encodes ":", "[", "]", "%" and anything but
// printable UTF-8, so that different parts always give different keys.
func MakeKey(kind string, parts ...string) Key {
	size := len(kind)
	for _, part := range parts {
		size += 1 + len(part)
	}
	var b strings.Builder
	b.Grow(size)
	b.WriteString(kind)
	for _, part := range parts {
		b.WriteByte(':')
		escape(&b, part, ":[]%")
	}
	return Key(b.String())
}

// Steps appends a dotted path to the key: k.Steps("a", "b") is k + ":a.b". A dot within a step is escaped as %2E.
func (k Key) Steps(steps ...string) Key {
	var b strings.Builder
	b.WriteString(string(k))
	for i, step := range steps {
		b.WriteByte(":."[min(i, 1)])
		escape(&b, step, ":[].%")
	}
	if len(steps) == 0 {
		b.WriteByte(':')
	}
	return Key(b.String())
}

// Member appends a list member to the key: k.Member("x") is k + ":[x]".
func (k Key) Member(member string) Key {
	var b strings.Builder
	b.WriteString(string(k) + ":[")
	escape(&b, member, ":[]%")
	b.WriteByte(']')
	return Key(b.String())
}

// escape writes s to b, and percent-encodes unprintable characters and those in special.
func escape(b *strings.Builder, s, special string) {
	for i := 0; i < len(s); {
		plain := i
		for plain < len(s) && s[plain] > ' ' && s[plain] < 0x7f && strings.IndexByte(special, s[plain]) < 0 {
			plain++
		}
		if b.WriteString(s[i:plain]); plain == len(s) {
			return
		}
		i = plain
		r, size := utf8.DecodeRuneInString(s[i:])
		isInvalid := r == utf8.RuneError && size <= 1
		if isInvalid || !unicode.IsPrint(r) || strings.ContainsRune(special, r) {
			for _, c := range []byte(s[i : i+size]) {
				fmt.Fprintf(b, "%%%02X", c)
			}
		} else {
			b.WriteString(s[i : i+size])
		}
		i += size
	}
}

// Kind returns the part before the first colon, like "file".
func (k Key) Kind() string {
	kind, _, _ := strings.Cut(string(k), ":")
	return kind
}

// Matches reports whether the key matches a pattern of path.Match. "KIND:*" matches every key of a kind, and a pattern
// that ends in "/**" matches everything below.
func (k Key) Matches(pattern string) bool {
	key := string(k)
	if pattern == key {
		return true
	}
	if kind, all := strings.CutSuffix(pattern, ":*"); all && !strings.Contains(kind, ":") && strings.HasPrefix(key, kind+":") {
		return true // path.Match would stop at a slash
	}
	if below, deep := strings.CutSuffix(pattern, "/**"); deep && strings.HasPrefix(key, below+"/") {
		return true
	}
	ok, err := path.Match(pattern, key)
	return err == nil && ok
}

// Parts returns the colon-separated parts after the kind, unescaped.
func (k Key) Parts() []string {
	parts := strings.Split(string(k), ":")[1:]
	for i, part := range parts {
		parts[i] = unescape(part)
	}
	return parts
}

// Typed returns the key without escapes, as a user would type it. Different keys may give the same result.
func (k Key) Typed() string {
	if !strings.Contains(string(k), "%") {
		return string(k)
	}
	return unescape(string(k))
}

func unescape(s string) string {
	var b strings.Builder
	for i := 0; i < len(s); i++ {
		var c byte
		if s[i] == '%' && i+2 < len(s) {
			if n, err := fmt.Sscanf(s[i+1:i+3], "%02X", &c); n == 1 && err == nil {
				b.WriteByte(c)
				i += 2
				continue
			}
		}
		b.WriteByte(s[i])
	}
	return b.String()
}
