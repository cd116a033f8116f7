// Package sshd answers questions about the logins that a host's OpenSSH server allows. It asks `sshd -T` for the
// settings, and reads the account and key files as they are now.
//
//   - server.go reads the settings that apply to a user.
//   - account.go reads the local accounts, and decides whether the settings admit one.
//   - keys.go finds the accounts that accept a public key.
//
// In doubt, a login counts as possible. The package does not see accounts of a directory service, nor the keys that an
// AuthorizedKeysCommand prints.
package sshd

import (
	"context"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/system/rootfs"
)

const (
	program    = "/usr/sbin/sshd"
	configDir  = "/etc/ssh"
	configFile = configDir + "/sshd_config"
)

// A Server is a host's sshd. It remembers the answers of `sshd -T`, so make a new one after a change of the host.
type Server struct {
	host *host.Host
	root rootfs.Root
	// hasMatch is true if the settings may differ by user, and dependsOnClient if they may differ by address or port, too.
	hasMatch, dependsOnClient bool
	settingsByUser            map[string]settings
}

// New returns the sshd of a host. That sshd need not be installed.
func New(h *host.Host) *Server {
	s := &Server{host: h, root: rootfs.Root(h.Root), settingsByUser: map[string]settings{}}
	s.findMatchLines(configFile, 0)
	return s
}

// findMatchLines reads the Match lines of a file and of its includes. `sshd -T` applies them, but does not print them.
func (s *Server) findMatchLines(file string, depth int) {
	const deepest = 16 // as in sshd
	isSeparator := func(r rune) bool { return strings.ContainsRune(" \t\r\n=\"", r) }
	isOfClient := func(word string) bool {
		return slices.Contains([]string{"address", "host", "localaddress", "localport", "rdomain"}, strings.ToLower(word))
	}
	for line := range strings.Lines(s.root.Read(file)) {
		switch words := strings.FieldsFunc(line, isSeparator); {
		case len(words) < 2:
		case strings.EqualFold(words[0], "Match"):
			s.hasMatch = true
			s.dependsOnClient = s.dependsOnClient || slices.ContainsFunc(words[1:], isOfClient)
		case strings.EqualFold(words[0], "Include") && depth < deepest:
			for _, pattern := range words[1:] {
				for _, included := range s.root.Glob(absolute(configDir, pattern)) {
					s.findMatchLines(included, depth+1)
				}
			}
		}
	}
}

func absolute(dir, name string) string {
	if path.IsAbs(name) {
		return name
	}
	return path.Join(dir, name)
}

// settings maps each keyword that `sshd -T` prints, in lower case, to its words.
type settings map[string][]string

func (s settings) is(keyword, value string) bool { return slices.Contains(s[keyword], value) }

// defaultSettings stand in if `sshd -T` fails, as it does before the first start of sshd. They admit everybody.
const defaultSettings = "authorizedkeysfile .ssh/authorized_keys .ssh/authorized_keys2\n"

// settingsFor returns the settings for a user's logins. Its only error is that of a cancelled context.
func (s *Server) settingsFor(ctx context.Context, user string) (settings, error) {
	argv := []string{program, "-T", "-C", "user=" + user}
	if !s.hasMatch {
		argv, user = argv[:2], ""
	}
	if known := s.settingsByUser[user]; known != nil {
		return known, nil
	}
	text := defaultSettings
	if out, err := s.host.Query(ctx, host.QueryTimeout, argv...); err == nil {
		text = string(out.Stdout)
	}
	all := settings{}
	for line := range strings.Lines(text) {
		if words := strings.Fields(line); len(words) > 0 {
			all[words[0]] = append(all[words[0]], words[1:]...)
		}
	}
	s.settingsByUser[user] = all
	return all, ctx.Err()
}
