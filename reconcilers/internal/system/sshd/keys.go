package sshd

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"golem/scrolls/pattern"
)

// A Key identifies a public key: it is the base64 text after the key's type in a line of authorized_keys.
type Key string

// keyLine splits a line of authorized_keys into its options and its Key. A quoted option may hold spaces, and other keys.
var keyLine = pattern.Of(`^\s*(?:((?:[^\s"#]|"(?:[^"\\]|\\.)*")+)\s+)??(?:sk-)?(?:ssh|ecdsa)-[a-z0-9@.-]+\s+([A-Za-z0-9+/]{16,}={0,3})(?:\s|$)`)

func parseLine(line string) (options string, key Key) {
	if parts := keyLine().FindStringSubmatch(line); parts != nil {
		return parts[1], Key(parts[2])
	}
	return "", ""
}

// KeysIn returns the keys in some lines of authorized_keys.
func KeysIn(lines []string) (keys []Key) {
	for _, line := range lines {
		if _, key := parseLine(line); key != "" {
			keys = append(keys, key)
		}
	}
	return keys
}

// A Grant is a line that lets a key log in as a user.
type Grant struct {
	User, File string
	Line       int // counted from 1
}

// cloudInitRefusal begins the forced command with which cloud-init makes a key useless for root.
const cloudInitRefusal = `command="echo 'Please login as the user `

// loginKeys returns the keys that give the account a login, in some lines of authorized_keys.
func (a account) loginKeys(lines []string) []Key {
	return KeysIn(slices.DeleteFunc(lines, func(line string) bool {
		options, _ := parseLine(line)
		return strings.Contains(options, cloudInitRefusal) || (!a.needsNoShell && strings.Contains(options, "command="))
	}))
}

// keyFiles returns the paths of AuthorizedKeysFile for an account.
func keyFiles(a account, config Settings) (files []string) {
	tokens := strings.NewReplacer("%%", "%", "%h", a.home, "%u", a.name, "%U", strconv.Itoa(a.uid))
	for _, name := range config["authorizedkeysfile"] {
		files = append(files, absolute(a.home, tokens.Replace(name)))
	}
	return files
}

// settingsOrDefaults returns a user's settings. If `sshd -T` fails, as before the first start of sshd, they admit everybody.
func (s *Server) settingsOrDefaults(ctx context.Context, user string) Settings {
	if config, err := s.settingsFor(ctx, user, Client{}); err == nil {
		return config
	}
	return Settings{"authorizedkeysfile": {".ssh/authorized_keys", ".ssh/authorized_keys2"}}
}

// GrantsOf returns the lines by which sshd accepts one of the keys, in the order of /etc/passwd. In doubt, a line counts.
// Its only error is that of a cancelled context.
func (s *Server) GrantsOf(ctx context.Context, keys []Key) (all []Grant, err error) {
	if !s.IsInstalled() {
		return nil, nil
	}
	for _, a := range s.accounts() {
		if a.closesBy(time.Now()) {
			continue
		}
		config := s.settingsOrDefaults(ctx, a.name)
		refusing := config.refusingSetting(a, Client{})
		if refusing == "" && config.Is("pubkeyauthentication", "no") {
			refusing = "PubkeyAuthentication"
		}
		if refusing == "" || s.dependsOnClient(refusing) {
			all = append(all, s.grantsIn(a, config, s.withoutRevoked(config, keys))...)
		}
	}
	return all, ctx.Err()
}

// withoutRevoked drops the keys that the file RevokedKeys lists as text.
func (s *Server) withoutRevoked(config Settings, keys []Key) []Key {
	var revoked []Key
	for _, file := range config["revokedkeys"] {
		revoked = append(revoked, KeysIn(s.linesOf(file))...)
	}
	return slices.DeleteFunc(slices.Clone(keys), func(key Key) bool { return slices.Contains(revoked, key) })
}

// grantsIn searches the key files of one account.
func (s *Server) grantsIn(a account, config Settings, keys []Key) (all []Grant) {
	needsCommand := a.uid == 0 && config.Is("permitrootlogin", "forced-commands-only") && !s.dependsOnClient("PermitRootLogin")
	for _, file := range keyFiles(a, config) {
		for i, line := range strings.Split(s.root.Read(file), "\n") {
			options, key := parseLine(line)
			isUseless := strings.Contains(options, cloudInitRefusal) || (needsCommand && !strings.Contains(options, "command="))
			if slices.Contains(keys, key) && !isUseless {
				all = append(all, Grant{a.name, file, i + 1})
			}
		}
	}
	return all
}
