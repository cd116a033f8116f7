package sshd

import (
	"path"
	"slices"
	"strings"
	"time"

	"golem/reconcilers/internal/system/passwd"
)

// An account is a local user, with the facts that decide about its logins.
type account struct {
	name, home string
	uid        int
	groups     []string
	isExpired  bool
}

// accounts returns the local users, in the order of /etc/passwd.
func (s *Server) accounts() (all []account) {
	isExpired := map[string]bool{}
	for _, line := range s.linesOf(passwd.ShadowFile) {
		day := passwd.Number(line, passwd.ShadowExpires)
		isExpired[passwd.Field(line, 0)] = day > 0 && time.Unix(0, 0).AddDate(0, 0, day).Before(time.Now())
	}
	groupsByGID, groupsByMember := map[int][]string{}, map[string][]string{}
	for _, line := range s.linesOf(passwd.GroupFile) {
		group, gid := passwd.Field(line, 0), passwd.Number(line, passwd.GroupGID)
		groupsByGID[gid] = append(groupsByGID[gid], group)
		for _, member := range passwd.Members(line) {
			groupsByMember[member] = append(groupsByMember[member], group)
		}
	}
	for _, line := range s.linesOf(passwd.PasswdFile) {
		name := passwd.Field(line, 0)
		all = append(all, account{
			name: name, home: passwd.Field(line, passwd.PasswdHome), uid: passwd.Number(line, passwd.PasswdUID), isExpired: isExpired[name],
			groups: slices.Concat(groupsByGID[passwd.Number(line, passwd.PasswdGID)], groupsByMember[name]),
		})
	}
	return all
}

func (s *Server) linesOf(file string) []string {
	return strings.FieldsFunc(s.root.Read(file), func(r rune) bool { return r == '\n' })
}

// admits reports whether the settings let an account log in from some address.
func (s settings) admits(a account) bool {
	isRootRefused := a.uid == 0 && s.is("permitrootlogin", "no")
	isDenied := matches(s["denyusers"], a.name) || matches(s["denygroups"], a.groups...)
	var allowedUsers []string
	for _, pattern := range s["allowusers"] {
		user, _, _ := strings.Cut(pattern, "@") // the rest limits the client's address
		allowedUsers = append(allowedUsers, user)
	}
	isUserAllowed := len(allowedUsers) == 0 || matches(allowedUsers, a.name)
	isGroupAllowed := len(s["allowgroups"]) == 0 || matches(s["allowgroups"], a.groups...)
	return !isRootRefused && !isDenied && isUserAllowed && isGroupAllowed
}

// matches reports whether one of sshd's patterns, with * and ?, matches one of the names.
func matches(patterns []string, names ...string) bool {
	quote := strings.NewReplacer(`\`, `\\`, `[`, `\[`)
	for _, pattern := range patterns {
		for _, name := range names {
			if isMatch, err := path.Match(quote.Replace(pattern), name); err == nil && isMatch {
				return true
			}
		}
	}
	return false
}
