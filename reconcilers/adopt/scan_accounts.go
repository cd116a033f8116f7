package adopt

import (
	"maps"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/kinds/user"
	"golem/reconcilers/port"
	"golem/reconcilers/system/passwd"
)

const madeByHand = "no package made it"

// accounts proposes the users and groups that no package created, and the packages' users that somebody changed.
func (s *scanner) accounts() error {
	all, err := passwd.Read(s.w)
	if err != nil {
		return err
	}
	known, err := s.knownAccounts()
	if err != nil {
		return err
	}
	for _, line := range all[passwd.GroupFile] { // groups first, because users refer to them
		name := passwd.Field(line, 0)
		userLine, _ := all.Line(passwd.PasswdFile, name)
		comesWithUser := userLine != "" && passwd.Number(line, passwd.GroupGID) == passwd.Number(userLine, passwd.PasswdGID)
		isImplied := known.groups[name] || comesWithUser
		if user.NamePattern().MatchString(name) && !isImplied && !s.scriptNames(name) {
			s.propose("group", name, madeByHand)
		}
	}
	for _, line := range all[passwd.PasswdFile] {
		name := passwd.Field(line, 0)
		if !user.NamePattern().MatchString(name) {
			continue // a comment, or a line of NIS
		}
		if why := s.whyUser(all, line, known); why != "" {
			s.propose("user", name, why)
		}
	}
	return nil
}

// whyUser returns the reason to propose a user, or "" if a package created the user and nobody changed it.
func (s *scanner) whyUser(all passwd.Lines, line string, known *knownAccounts) string {
	name := passwd.Field(line, 0)
	joined := slices.DeleteFunc(all.GroupsOf(name), func(group string) bool {
		return known.members[name+" "+group] || s.scriptNames(name, group)
	})
	differs := func(field int) bool { return passwd.Field(line, field) != passwd.Field(known.users[name], field) }
	base, isKnown := known.users[name]
	switch {
	case !isKnown && (passwd.Number(line, passwd.PasswdUID) >= 1000 || !s.scriptNames(name)):
		return madeByHand
	case len(joined) > 0:
		return "in " + port.NounNames("group", joined) + ", and by no package"
	case base != "" && (differs(passwd.PasswdShell) || differs(passwd.PasswdHome)):
		return "not as the base has it"
	case !s.skips(passwd.Field(line, passwd.PasswdHome)) && user.HasKeys(s.ctx, s.w, name):
		return "it has SSH keys"
	}
	return ""
}

// knownAccounts are the users and groups that packages declare.
type knownAccounts struct {
	users   map[string]string // maps a name to its line in base-passwd, or to "" for other packages' users
	groups  map[string]bool
	members map[string]bool // the group memberships that packages declare, keyed by "USER GROUP"
	base    map[string]bool // the users and groups that every Debian has
}

// knownAccounts reads the accounts that base-passwd and sysusers.d(5) declare.
func (s *scanner) knownAccounts() (*knownAccounts, error) {
	k := &knownAccounts{map[string]string{}, map[string]bool{}, map[string]bool{}, map[string]bool{}}
	const base = "/usr/share/base-passwd/"
	if err := s.lines(base+"passwd.master", func(line string) { k.users[passwd.Field(line, 0)] = line }); err != nil {
		return nil, err
	}
	if err := s.lines(base+"group.master", func(line string) { k.groups[passwd.Field(line, 0)] = true }); err != nil {
		return nil, err
	}
	maps.Copy(k.base, k.groups)
	for name := range k.users {
		k.base[name] = true
	}
	return k, s.linesIn(func(line string) {
		f := strings.Fields(line)
		if len(f) < 2 {
			return
		}
		switch strings.TrimRight(f[0], "!") {
		case "u":
			if _, ok := k.users[f[1]]; !ok {
				k.users[f[1]] = ""
			}
			k.groups[f[1]] = true
		case "g":
			k.groups[f[1]] = true
		case "m":
			if len(f) > 2 {
				k.members[f[1]+" "+f[2]] = true
			}
		}
	}, "/usr/lib/sysusers.d", "/usr/share/sysusers.d")
}

// makesAccounts matches the commands that maintainer scripts use to create accounts.
var makesAccounts = pattern.Of(`\b(adduser|useradd|addgroup|groupadd|usermod|gpasswd)\b`)

// scriptNames guesses whether a package created an account or a group membership. It looks for a maintainer script that
// calls a tool like adduser, and mentions all the given user and group names.
func (s *scanner) scriptNames(words ...string) bool { return s.packageNaming(words...) != "" }

// packageNaming returns the first package whose maintainer script creates accounts and mentions all the words, or "".
func (s *scanner) packageNaming(words ...string) string {
	for _, script := range s.scripts {
		if script.has(words...) && makesAccounts().MatchString(script.text) {
			return script.owner
		}
	}
	return ""
}
