package facts

import (
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// SecretKind names the data block "secret", whose value is derived from the journal's secret key. ReadData does not read it.
const SecretKind = "secret"

const (
	defaultSecretLength = 32
	maxSecretLength     = 1024
	alphanumeric        = "alphanumeric"
	alphabet            = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"
)

var secretData = scrolls.DataKind{Gives: []string{"value"}, Sensitive: true, Unique: true, Kind: scrolls.Kind{
	Name: SecretKind, Version: 1, LabelAttr: "id", Doc: "A random value that belongs to the host, and is the same in every run.",
	Attrs: []scrolls.Attr{
		{Name: "id", Type: cty.String, Doc: "Which of the host's secrets it is. Defaults to the label."},
		{Name: "length", Type: cty.Number, Default: "`32`", Doc: "How many characters it has; for `hex` and `base64`, how many bytes."},
		{
			Name: "format", Type: cty.String, Default: "`alphanumeric`",
			Doc: "`alphanumeric`, `hex` or `base64`; or `wireguard` or `ssh`, for a key with a `public_key`.",
		},
		{Name: "version", Type: cty.String, Doc: "Another version is another secret."},
	},
	Identity: func(a scrolls.Attrs) []string { return []string{SecretOf(a).ID} },
	Check:    checkSecret,
}}

func checkSecret(a scrolls.Attrs) []scrolls.Problem {
	var problems []scrolls.Problem
	wrong := func(attr, summary, format string, args ...any) {
		problems = append(problems, scrolls.Problem{Attr: attr, Summary: summary, Detail: fmt.Sprintf(format, args...)})
	}
	s := SecretOf(a)
	if s.ID == "" {
		wrong("id", "Id is empty", "Write a name for the secret, or leave id out.")
	}
	if s.Length < 1 || s.Length > maxSecretLength {
		wrong("length", "Invalid length", "Write a whole number from 1 to %d.", maxSecretLength)
	}
	isKey := s.Format == wireguardFormat || s.Format == sshFormat
	if !isKey && !slices.Contains([]string{alphanumeric, "hex", "base64"}, s.Format) {
		wrong("format", "Unknown format", `%q is none of "alphanumeric", "hex", "base64", "wireguard" and "ssh".`, s.Format)
	}
	if isKey && a["length"] != nil {
		wrong("length", "Argument has no effect", "A key for %s has a fixed length. Remove length.", s.Format)
	}
	if a["default"] != nil {
		wrong("default", "Argument has no effect", "A secret always has a value. Remove default.")
	}
	if a["sensitive"] == false {
		wrong("sensitive", "Argument has no effect", "A secret is always sensitive. Remove the argument; golem secret prints the value.")
	}
	return problems
}

// A Secret holds the parameters that, with the journal's key, determine a secret's value. The journal stores it.
type Secret struct {
	ID      string `json:"id"`
	Version string `json:"version,omitempty"`
	Format  string `json:"format"`
	Length  int    `json:"length"`
}

// SecretOf returns the secret that a data block declares.
func SecretOf(a scrolls.Attrs) Secret {
	s := Secret{ID: port.Str(a, "id"), Version: port.Str(a, "version"), Format: alphanumeric, Length: port.Int(a, "length", defaultSecretLength)}
	if format, ok := a["format"].(string); ok {
		s.Format = format
	}
	return s
}

// Value derives the secret from a key.
func (s Secret) Value(key []byte) (string, error) {
	value, _, err := s.derive(key)
	return value, err
}

// Values derives the attributes of a data "secret" block from the given key. isStandIn is true if that key is a
// placeholder, which a plan uses instead of the journal's real secret key.
func (s Secret) Values(key []byte, isStandIn bool) (map[string]string, error) {
	value, public, err := s.derive(key)
	values := map[string]string{"value": value}
	if isStandIn {
		values[scrolls.StandIn] = ""
	}
	if public != "" && isStandIn {
		public = labelPlaceholder(public)
	}
	if public != "" {
		values[scrolls.PublicKey] = public
	}
	return values, err
}

// derive returns the secret, and its public key if it has one. The derivation must never change, or all hosts get new secrets.
func (s Secret) derive(key []byte) (value, public string, err error) {
	size := s.Length
	if s.Format == alphanumeric {
		size = 2*s.Length + 64 // derive spare bytes: the loop below discards about one in 32 to avoid modulo bias
	}
	info := fmt.Sprintf("golem secret %d:%s %d:%s %s %d", len(s.ID), s.ID, len(s.Version), s.Version, s.Format, s.Length)
	random, err := hkdf.Key(sha256.New, key, nil, info, size)
	if err != nil {
		return "", "", fmt.Errorf("derive the secret %s: %w", host.Quoted(s.ID), err)
	}
	switch s.Format {
	case wireguardFormat:
		return wireguardPair(random)
	case sshFormat:
		value, public = sshPair(random)
		return value, public, nil
	case "hex":
		return hex.EncodeToString(random), "", nil
	case "base64":
		return base64.StdEncoding.EncodeToString(random), "", nil
	}
	var text strings.Builder
	for _, b := range random {
		if int(b) < 256/len(alphabet)*len(alphabet) && text.Len() < s.Length { // so that each character is as likely as any other
			text.WriteByte(alphabet[int(b)%len(alphabet)])
		}
	}
	return text.String(), "", nil
}
