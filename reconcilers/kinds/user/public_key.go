package user

import (
	"encoding/base64"
	"encoding/binary"
	"slices"
	"strings"

	"golem/internal/pattern"
)

// publicKey matches a line of authorized_keys that holds a key.
var publicKey = pattern.Of(`(?:^|[ ,"])((?:sk-)?(?:ssh|ecdsa)-[a-z0-9@.-]+) ([A-Za-z0-9+/]{16,}={0,3})(?: |$)`)

// keys returns the declared SSH keys, each without the line break that ends a .pub file.
func (args userArguments) keys() []string {
	written := args.authorizedKeys
	var keys []string
	for _, key := range written {
		line := strings.TrimRight(key, "\r\n")
		if isRepeated := line != key && (slices.Contains(written, line) || slices.Contains(keys, line)); !isRepeated {
			keys = append(keys, line)
		}
	}
	return keys
}

// wholeKey reports whether a line of authorized_keys holds a complete key of the type that it names. A key's data
// consists of length-prefixed fields, and the first is the type (RFC 4253, section 6.6).
func wholeKey(line string) bool {
	m := publicKey().FindStringSubmatch(line)
	if m == nil {
		return false
	}
	data, err := base64.StdEncoding.DecodeString(m[2])
	fields := 0
	for ; err == nil && len(data) >= 4; fields++ {
		n := binary.BigEndian.Uint32(data)
		if data = data[4:]; uint64(n) > uint64(len(data)) || (fields == 0 && string(data[:n]) != m[1]) {
			return false
		}
		data = data[n:]
	}
	return err == nil && len(data) == 0 && fields > 1
}
