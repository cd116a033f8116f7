package sshd

import (
	"context"
	"slices"
	"strings"
	"time"
)

// A Grant is a line that lets a key log in as a user.
type Grant struct {
	User, File string
	Line       int // counted from 1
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
			all = append(all, s.grantsIn(ctx, attempt{account: a, config: config}, keys)...)
		}
	}
	return all, ctx.Err()
}

// grantsIn searches the key files of one account, also those that sshd reads only for some clients.
func (s *Server) grantsIn(ctx context.Context, try attempt, keys []Key) (all []Grant) {
	a, config := try.account, try.config
	names := slices.Clone(config["authorizedkeysfile"])
	for _, line := range s.Lines("AuthorizedKeysFile") {
		if line.dependsOnClient {
			names = append(names, line.Words...)
		}
	}
	needsCommand := a.uid == 0 && config.Is("permitrootlogin", "forced-commands-only") && !s.dependsOnClient("PermitRootLogin")
	hasFixedLimits := !slices.ContainsFunc(keyLimits, s.dependsOnClient)
	for _, file := range s.keyFiles(ctx, a, names) {
		for _, line := range s.keyLinesOf(file) {
			_, isForced := line.option("command")
			switch {
			case !slices.Contains(keys, line.key) || !line.givesLogin(true):
			case needsCommand && !isForced:
			case line.judgeOptions(try).Verdict == Refused:
			case hasFixedLimits && s.judgeLimits(ctx, config, line).Verdict == Refused:
			default:
				all = append(all, Grant{a.name, file, line.number})
			}
		}
	}
	return all
}

// UnseenKeySource returns a setting by which sshd may accept keys that GrantsOf does not find, or "".
func (s *Server) UnseenKeySource() string {
	for _, keyword := range otherKeySources {
		if slices.ContainsFunc(s.Lines(keyword), func(l Line) bool { return !strings.EqualFold(l.Words[0], "none") }) {
			return keyword
		}
	}
	return ""
}
