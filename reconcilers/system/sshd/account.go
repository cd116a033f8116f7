package sshd

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/system/passwd"
)

// An account is a user, with the facts that decide about its logins.
type account struct {
	name, home, shell string
	uid               int
	groups            []string
	// shadow is the user's line in shadow(5). It is "" for a user of a directory service, and without root.
	shadow string
	// needsNoShell makes a forced command or SFTP count as a login.
	needsNoShell bool
}

func accountOf(line string) account {
	return account{
		name: passwd.Field(line, 0), home: passwd.Field(line, passwd.PasswdHome), shell: passwd.Field(line, passwd.PasswdShell),
		uid: passwd.Number(line, passwd.PasswdUID),
	}
}

// accounts returns the local users with their local groups, in the order of /etc/passwd.
func (s *Server) accounts() (all []account) {
	shadowByName := map[string]string{}
	for _, line := range s.linesOf(passwd.ShadowFile) {
		shadowByName[passwd.Field(line, 0)] = line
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
		a := accountOf(line)
		a.shadow, a.groups = shadowByName[a.name], slices.Concat(groupsByGID[passwd.Number(line, passwd.PasswdGID)], groupsByMember[a.name])
		all = append(all, a)
	}
	return all
}

func (s *Server) localAccount(name string) (account, bool) {
	for _, a := range s.accounts() {
		if a.name == name {
			return a, true
		}
	}
	return account{}, false
}

// lookUp returns a user, who may be of a directory service. If the settings name groups, it asks that service for the user's, too.
func (s *Server) lookUp(ctx context.Context, name string, config Settings) (account, error) {
	a, isLocal := s.localAccount(name)
	if !isLocal {
		out, err := s.host.Query(ctx, host.QueryTimeout, "getent", "--", "passwd", name)
		if err != nil {
			return a, fmt.Errorf("look up that user: %w", err)
		}
		a = accountOf(strings.TrimSpace(string(out.Stdout)))
	}
	if len(config["allowgroups"])+len(config["denygroups"]) == 0 {
		return a, nil
	}
	out, err := s.host.Query(ctx, host.QueryTimeout, "id", "-Gnz", "--", name)
	if len(out.Stdout) == 0 && err != nil { // id also fails for a single group without a name
		return a, fmt.Errorf("look up that user's groups: %w", err)
	}
	a.groups = strings.FieldsFunc(string(out.Stdout), func(r rune) bool { return r == 0 })
	return a, nil
}

func (s *Server) linesOf(file string) []string {
	return strings.FieldsFunc(s.root.Read(file), func(r rune) bool { return r == '\n' })
}

// hasPassword reports whether the user can type a password. It assumes so for a user of a directory service.
func (a account) hasPassword() bool {
	hash := passwd.Field(a.shadow, passwd.ShadowHash)
	return a.shadow == "" || (hash != "" && hash[0] != '!' && hash[0] != '*')
}

// HasPassword reports whether a user can type a password. It assumes so if it cannot read the user's line in shadow(5).
func (s *Server) HasPassword(user string) bool {
	a, _ := s.localAccount(user)
	return a.hasPassword()
}
