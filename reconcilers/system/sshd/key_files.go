package sshd

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"golem/internal/pattern"
)

var (
	defaultKeyFiles = []string{".ssh/authorized_keys", ".ssh/authorized_keys2"}
	quotedWord      = pattern.Of(`"([^"]*)"`)
)

// keyFiles returns an account's files for the words of AuthorizedKeysFile.
func (s *Server) keyFiles(ctx context.Context, a account, words []string) (files []string) {
	tokens := strings.NewReplacer("%%", "%", "%h", a.home, "%u", a.name, "%U", strconv.Itoa(a.uid))
	for _, name := range s.withQuotedNames(words) {
		file := absolute(a.home, tokens.Replace(name))
		if strings.ContainsAny(file, "*?[") && s.expandsWildcards(ctx) {
			files = append(files, glob(s.root, strings.ReplaceAll(file, "[!", "[^"))...)
		} else {
			files = append(files, file)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(files)))
}

// withQuotedNames adds the names that have a space. `sshd -T` prints them without their quotes.
func (s *Server) withQuotedNames(words []string) []string {
	names := slices.Clone(words)
	for _, line := range s.Lines("AuthorizedKeysFile") {
		for _, quoted := range quotedWord().FindAllStringSubmatch(line.Text, -1) {
			if strings.Contains(strings.Join(words, " "), quoted[1]) {
				names = append(names, quoted[1])
			}
		}
	}
	return names
}

// expandsWildcards reports whether sshd expands wildcards in AuthorizedKeysFile, as OpenSSH does since 10.0.
func (s *Server) expandsWildcards(ctx context.Context) bool {
	return !IsOlderThan(ctx, s.host, program, 10, 0)
}

// settingsOrDefaults returns a user's settings. If `sshd -T` fails, as before the first start of sshd, they admit
// everybody, and have each key file that a line names.
func (s *Server) settingsOrDefaults(ctx context.Context, user string) Settings {
	if config, err := s.settingsFor(ctx, user, Client{}); err == nil {
		return config
	}
	files := slices.Clone(defaultKeyFiles)
	for _, line := range s.Lines("AuthorizedKeysFile") {
		files = append(files, line.Words...)
	}
	return Settings{"authorizedkeysfile": files}
}
