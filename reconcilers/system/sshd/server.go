// Package sshd answers questions about the logins that a host's OpenSSH server allows. It asks `sshd -T` for the
// settings, and reads the account and key files as they are now.
//
//   - server.go reads the settings that apply to a user, and config.go the lines that they come from.
//   - overrides.go finds the lines that hide another, without asking sshd.
//   - account.go reads the accounts, and admit.go decides whether the settings admit one.
//   - login.go answers whether a user can log in, and expiry.go until when.
//   - keys.go parses the lines of authorized_keys, key_files.go finds those files, and key_rules.go judges a line.
//   - grants.go finds the accounts that accept a public key.
//   - session.go finds the login that runs golem, and version.go the version of OpenSSH.
//
// The package does not list the accounts of a directory service, nor see the keys that an AuthorizedKeysCommand prints.
package sshd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/rootfs"
)

const program = "/usr/sbin/sshd"

// A Server is a host's sshd. It remembers the answers of `sshd -T`, so make a new one after a change of the host.
type Server struct {
	host  *host.Host
	root  rootfs.Root
	lines []Line
	// candidate, if set, is the text that sshd reads in place of its main file.
	candidate []byte
	answers   map[string]settingsOrError // by the argument of -C
}

type settingsOrError struct {
	settings Settings
	err      error
}

// New returns the sshd of a host. That sshd need not be installed.
func New(h *host.Host) *Server {
	s := &Server{host: h, root: rootfs.Root(h.Root), answers: map[string]settingsOrError{}}
	s.lines = ReadConfig(s.root)
	return s
}

// IsInstalled reports whether the host has the program sshd.
func (s *Server) IsInstalled() bool { return !s.root.Lacks(program) }

// Settings maps each keyword that `sshd -T` prints, in lower case, to its words.
type Settings map[string][]string

// Is reports whether a value is among the words of a keyword.
func (s Settings) Is(keyword, value string) bool { return slices.Contains(s[keyword], value) }

// ParseSettings reads the output of `sshd -T`, whose keywords have capitals since OpenSSH 10.5.
func ParseSettings(text string) Settings {
	all := Settings{}
	for line := range strings.Lines(text) {
		keyword, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		keyword = strings.ToLower(keyword)
		switch keyword {
		case "allowgroups", "denygroups": // one on each line, and a name may have spaces
			all[keyword] = append(all[keyword], value)
		case "permitrootlogin":
			all[keyword] = []string{strings.Replace(value, "without-password", "prohibit-password", 1)}
		default:
			all[keyword] = append(all[keyword], strings.Fields(value)...)
		}
	}
	return all
}

// Settings returns the settings outside all Match blocks. The error has sshd's own message.
func (s *Server) Settings(ctx context.Context) (Settings, error) { return s.ask(ctx, "") }

// settingsFor returns the settings for a user's logins from a client.
func (s *Server) settingsFor(ctx context.Context, user string, from Client) (Settings, error) {
	if !slices.ContainsFunc(s.lines, func(l Line) bool { return l.InMatch }) {
		return s.Settings(ctx)
	}
	const nowhere = "0.0.0.0" // older versions of sshd fail if a Match line asks for a value that -C lacks
	return s.ask(ctx, fmt.Sprintf("user=%s,host=%s,addr=%[2]s,laddr=%s,lport=%s",
		user, cmp.Or(from.Address, nowhere), cmp.Or(from.ServerAddress, nowhere), cmp.Or(from.ServerPort, "22")))
}

func (s *Server) ask(ctx context.Context, connection string) (Settings, error) {
	if known, isKnown := s.answers[connection]; isKnown {
		return known.settings, known.err
	}
	c := host.Command{Argv: []string{program, "-T"}, Timeout: host.QueryTimeout}
	if connection != "" {
		c.Argv = append(c.Argv, "-C", connection)
	}
	if s.candidate != nil {
		c.Argv, c.Stdin, c.StdinIsFile = append(c.Argv, "-f", "/dev/stdin"), s.candidate, true
	}
	out, err := s.host.Do(ctx, c)
	if failed, ok := errors.AsType[*host.CommandError](err); ok && failed.Message != "" {
		err = errors.New(strings.TrimSuffix(strings.Join(host.LastLines(failed.Message), "; "), "."))
	}
	s.answers[connection] = settingsOrError{ParseSettings(string(out.Stdout)), err}
	return s.answers[connection].settings, err
}
