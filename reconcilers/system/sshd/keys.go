package sshd

import (
	"fmt"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host"
)

// A Key identifies a public key: it is the base64 text after the key's type in a line of authorized_keys.
type Key string

var (
	// keyLineForm splits a line of authorized_keys into its options, type and Key. A quoted option may hold spaces, and other keys.
	keyLineForm = pattern.Of(`^\s*(?:((?:[^\s"#]|"(?:[^"\\]|\\.)*")+)\s+)??((?:sk-)?(?:ssh|ecdsa|rsa-sha2)-[a-z0-9@.-]+)\s+([A-Za-z0-9+/]{16,}={0,3})(?:\s|$)`)
	optionForm  = pattern.Of(`([^,="]+)(?:=("(?:[^"\\]|\\.)*"|[^,]*))?`)
)

// A keyLine is a line of authorized_keys. Its key is "" if the line has none.
type keyLine struct {
	options []keyOption
	keyType string
	key     Key
	file    string
	number  int // counted from 1
}

// A keyOption has its name in lower case, and its value with the quotes.
type keyOption struct{ name, value string }

func parseLine(text string) (line keyLine) {
	parts := keyLineForm().FindStringSubmatch(text)
	if parts == nil {
		return line
	}
	for _, option := range optionForm().FindAllStringSubmatch(parts[1], -1) {
		line.options = append(line.options, keyOption{strings.ToLower(option[1]), option[2]})
	}
	line.keyType, line.key = parts[2], Key(parts[3])
	return line
}

// KeysIn returns the keys in some lines of authorized_keys.
func KeysIn(lines []string) (keys []Key) {
	for _, line := range lines {
		if key := parseLine(line).key; key != "" {
			keys = append(keys, key)
		}
	}
	return keys
}

// keyLinesOf returns the lines of a file that have a key.
func (s *Server) keyLinesOf(file string) (lines []keyLine) {
	for i, text := range strings.Split(s.root.Read(file), "\n") {
		if line := parseLine(text); line.key != "" {
			line.file, line.number = file, i+1
			lines = append(lines, line)
		}
	}
	return lines
}

func (l keyLine) place() string { return fmt.Sprintf("line %d of %s", l.number, host.Quoted(l.file)) }

// option returns the value of an option, without its quotes.
func (l keyLine) option(name string) (value string, isSet bool) {
	for _, option := range l.options {
		if option.name == name {
			return strings.Trim(option.value, `"`), true
		}
	}
	return "", false
}

// cloudInitRefusal begins the forced command with which cloud-init makes a key useless for root.
const cloudInitRefusal = `echo 'Please login as the user `

// givesLogin reports whether the line gives a shell, or a forced command where that is enough.
func (l keyLine) givesLogin(isCommandEnough bool) bool {
	command, isForced := l.option("command")
	return !isForced || (isCommandEnough && !strings.HasPrefix(command, cloudInitRefusal))
}
