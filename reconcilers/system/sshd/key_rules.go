package sshd

import (
	"context"
	"crypto/rsa"
	"encoding/base64"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"

	"golem/reconcilers/host"
)

var (
	// keyLimits are the settings by which sshd refuses some keys.
	keyLimits = []string{"PubkeyAcceptedAlgorithms", "PubkeyAcceptedKeyTypes", "RequiredRSASize", "RevokedKeys"}
	// otherKeySources are the settings by which sshd accepts keys that are in no key file.
	otherKeySources = []string{"AuthorizedKeysCommand", "TrustedUserCAKeys"}

	rsaAlgorithms = []string{ssh.KeyAlgoRSA, ssh.KeyAlgoRSASHA256, ssh.KeyAlgoRSASHA512}

	// The options of authorized_keys. Most flags also have a form with "no-".
	flagOptions  = []string{"restrict", "cert-authority", "agent-forwarding", "port-forwarding", "x11-forwarding", "pty", "user-rc", "touch-required", "verify-required"}
	valueOptions = []string{"command", "environment", "expiry-time", "from", "permitlisten", "permitopen", "principals", "tunnel"}
)

// judgeKey answers whether sshd accepts a line of a key file. The reason of a refusal follows the word "because".
func (s *Server) judgeKey(ctx context.Context, try attempt, line keyLine) Login {
	a := try.account
	if unsafe := UnsafePath(s.root, line.file, a.name, a.uid, a.home); unsafe != "" && !try.config.Is("strictmodes", "no") {
		return refusal("", "others may write to %s", host.Quoted(unsafe))
	}
	if _, isWhole := line.publicKey(); !isWhole {
		return refusal("", "the key on %s is damaged", line.place())
	}
	return worstOf(line.judgeOptions(try), s.judgeLimits(ctx, try.config, line))
}

func worstOf(logins ...Login) Login {
	return slices.MinFunc(logins, func(a, b Login) int { return int(a.Verdict - b.Verdict) })
}

// publicKey returns false if the line's text is no key of the line's type.
func (l keyLine) publicKey() (ssh.PublicKey, bool) {
	blob, err := base64.StdEncoding.DecodeString(string(l.key))
	if err != nil {
		return nil, false
	}
	key, err := ssh.ParsePublicKey(blob)
	return key, err == nil && slices.Contains(algorithmsOf(key.Type()), l.keyType)
}

func algorithmsOf(keyType string) []string {
	if slices.Contains(rsaAlgorithms, keyType) {
		return rsaAlgorithms
	}
	return []string{keyType}
}

// judgeLimits judges a key by the settings in keyLimits.
func (s *Server) judgeLimits(ctx context.Context, config Settings, line keyLine) Login {
	accepted := strings.Join(slices.Concat(config["pubkeyacceptedalgorithms"], config["pubkeyacceptedkeytypes"]), ",")
	_, isAuthority := line.option("cert-authority") // CASignatureAlgorithms decides
	if accepted != "" && !isAuthority && !matches(strings.Split(accepted, ","), algorithmsOf(line.keyType)...) {
		return refusal("", "PubkeyAcceptedAlgorithms lacks %s, the type of the key on %s", line.keyType, line.place())
	}
	required, err := strconv.Atoi(strings.Join(config["requiredrsasize"], ""))
	if err != nil {
		required = 1024 // before OpenSSH 9.1
	}
	if bits, isRSA := line.rsaSize(); isRSA && bits < required {
		return refusal("", "the key on %s has %d bits, and RequiredRSASize is %d", line.place(), bits, required)
	}
	if !config.isSet("revokedkeys") {
		return Login{Verdict: Possible}
	}
	return s.judgeRevocation(ctx, strings.Join(config["revokedkeys"], " "), line)
}

func (l keyLine) rsaSize() (bits int, isRSA bool) {
	parsed, _ := l.publicKey()
	if key, isPlain := parsed.(ssh.CryptoPublicKey); isPlain {
		if rsaKey, isRSA := key.CryptoPublicKey().(*rsa.PublicKey); isRSA {
			return rsaKey.N.BitLen(), true
		}
	}
	return 0, false
}

// judgeRevocation looks for a key in the file RevokedKeys, which is text or a binary list of ssh-keygen's.
func (s *Server) judgeRevocation(ctx context.Context, file string, line keyLine) Login {
	if s.root.Lacks(file) {
		return refusal("", "the file of RevokedKeys, %s, is missing", host.Quoted(file))
	}
	isRevoked := slices.Contains(KeysIn(s.linesOf(file)), line.key)
	if strings.HasPrefix(s.root.Read(file), "SSHKRL\n") {
		out, err := s.host.Do(ctx, host.Command{
			Argv: []string{"ssh-keygen", "-Q", "-f", file, "/dev/stdin"}, Timeout: host.QueryTimeout,
			Stdin: []byte(line.keyType + " " + string(line.key) + "\n"), StdinIsFile: true,
		})
		isRevoked = strings.Contains(string(out.Stdout), "REVOKED")
		if err != nil && !isRevoked {
			return doubt("read RevokedKeys: %v", err)
		}
	}
	if isRevoked {
		return refusal("", "RevokedKeys lists the key on %s", line.place())
	}
	return Login{Verdict: Possible}
}

func (l keyLine) judgeOptions(try attempt) Login {
	login := Login{Verdict: Possible}
	for _, option := range l.options {
		login = worstOf(login, l.judgeOption(try, option))
	}
	return login
}

func (l keyLine) judgeOption(try attempt, option keyOption) Login {
	value := strings.Trim(option.value, `"`)
	_, isAuthority := l.option("cert-authority")
	isFlag := option.value == "" && slices.Contains(flagOptions, strings.TrimPrefix(option.name, "no-"))
	hasValue := strings.HasPrefix(option.value, `"`) && slices.Contains(valueOptions, option.name)
	switch {
	case !isFlag && !hasValue:
		return doubt("sshd may refuse the option %s on %s", host.Quoted(option.name), l.place())
	case option.name == "cert-authority":
		return doubt("%s admits only certificates", l.place())
	case option.name == "principals" && !isAuthority:
		return refusal("", "%s has principals without cert-authority", l.place())
	case option.name == "expiry-time" && !expiryOf(value).After(time.Now()):
		return refusal("", "the key on %s has the expiry-time %s", l.place(), host.Quoted(value))
	case option.name != "from" || try.from.Address == "":
	case !try.config.matchesClient(value, try.from, true):
		return refusal("", "%s admits no login from %s", l.place(), try.from.Address)
	case !try.config.matchesClient(value, try.from, false):
		return doubt("DNS decides whether %s admits %s", l.place(), try.from.Address)
	}
	return Login{Verdict: Possible}
}

// expiryOf parses the option expiry-time. sshd refuses a line with a wrong time, so that gives the zero time.
func expiryOf(text string) time.Time {
	zone := time.Local
	for _, suffix := range []string{"Z", "UTC"} {
		if digits, isUTC := strings.CutSuffix(strings.ToUpper(text), suffix); isUTC {
			text, zone = digits, time.UTC
		}
	}
	for _, layout := range []string{"20060102", "200601021504", "20060102150405"} {
		if t, err := time.ParseInLocation(layout, text, zone); err == nil {
			return t
		}
	}
	return time.Time{}
}
