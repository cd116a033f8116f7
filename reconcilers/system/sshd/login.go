package sshd

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/system/passwd"
)

// A Verdict says whether a user can log in. The values are ordered: Refused < Unknown < Possible.
type Verdict int

const (
	Refused Verdict = iota
	Unknown
	Possible
)

// A Login is the answer to the question whether a user can get a shell by ssh.
type Login struct {
	Verdict Verdict
	// Reason is a clause about "that user", for every verdict except Possible.
	Reason string
	// Setting is the keyword of sshd's that refuses the user. It is "" if the cause is in the account or its files.
	Setting string
}

func refusal(setting, format string, args ...any) Login {
	return Login{Refused, fmt.Sprintf(format, args...), setting}
}

func doubt(format string, args ...any) Login {
	return Login{Verdict: Unknown, Reason: fmt.Sprintf(format, args...)}
}

// An attempt is a login of an account from a client, with the settings that apply to it.
type attempt struct {
	account account
	config  Settings
	from    Client
}

// Login answers whether a user can log in from a client, or from anywhere if the client is the zero value. It does not
// know who holds the private keys, nor PAM's own rules. Its only error is that of a cancelled context.
func (s *Server) Login(ctx context.Context, user string, from Client) (Login, error) {
	return s.login(ctx, user, from, false)
}

// LostWith returns the local users who can log in now, and whom a changed server refuses. A login for a forced command or
// for SFTP counts, too. Its only error is that of a cancelled context.
func (s *Server) LostWith(ctx context.Context, changed *Server) (map[string]Login, error) {
	lost := map[string]Login{}
	for _, a := range s.accounts() {
		before, err := s.login(ctx, a.name, Client{}, true)
		if err != nil {
			return nil, err
		}
		if before.Verdict != Possible {
			continue
		}
		after, err := changed.login(ctx, a.name, Client{}, true)
		if err != nil {
			return nil, err
		}
		if after.Verdict == Refused {
			lost[a.name] = after
		}
	}
	return lost, nil
}

func (s *Server) login(ctx context.Context, user string, from Client, needsNoShell bool) (Login, error) {
	config, err := s.settingsFor(ctx, user, from)
	if err != nil {
		return doubt("sshd -T fails: %v", err), ctx.Err()
	}
	a, err := s.lookUp(ctx, user, config)
	if err != nil {
		return doubt("%v", err), ctx.Err()
	}
	a.needsNoShell = needsNoShell
	login := s.admission(a, config, from)
	if login.Verdict != Refused {
		if authenticated := s.authentication(ctx, attempt{a, config, from}); authenticated.Verdict < login.Verdict {
			login = authenticated
		}
	}
	if login.Verdict == Refused && from.Address == "" && s.mayDifferByClient(login) {
		login = doubt("a Match block decides by the client's address")
	}
	return login, ctx.Err()
}

func (s *Server) mayDifferByClient(l Login) bool {
	if l.Setting != "" {
		return s.dependsOnClient(l.Setting)
	}
	return slices.ContainsFunc([]string{"AuthorizedKeysFile", "AuthorizedKeysCommand", "AuthenticationMethods"}, s.dependsOnClient) ||
		slices.ContainsFunc(keyLimits, s.dependsOnClient)
}

// admission judges all that does not depend on the way of authentication.
func (s *Server) admission(a account, config Settings, from Client) Login {
	setting := config.refusingSetting(a, from)
	if a.uid == 0 && config.Is("permitrootlogin", "forced-commands-only") && !a.needsNoShell {
		setting = "PermitRootLogin"
	}
	now := time.Now()
	switch {
	case setting != "":
		return refusal(setting, "%s is %q", setting, strings.Join(config[strings.ToLower(setting)], " "))
	case config.Is("usepam", "no") && strings.HasPrefix(passwd.Field(a.shadow, passwd.ShadowHash), "!"):
		return refusal("UsePAM", "without PAM, an account that has no password counts as locked")
	case a.closesBy(now):
		return refusal("", "that user's account has expired")
	case config.Is("usepam", "yes") && !a.hasPassword() && a.passwordExpiresBy(now):
		return refusal("", "PAM demands a new password, and that user has no old one")
	case config.Is("usepam", "yes") && a.isInactiveBy(now):
		return refusal("", "that user's password expired too long ago")
	}
	return s.session(a, config)
}

// session judges whether a user who has authenticated gets a shell.
func (s *Server) session(a account, config Settings) Login {
	forced := strings.Join(config["forcecommand"], " ")
	forcedProgram, _, _ := strings.Cut(forced, " ")
	refuses := func(program string) bool { return slices.Contains([]string{"nologin", "false"}, path.Base(program)) }
	givesNoShell := refuses(forcedProgram) || slices.Contains([]string{"internal-sftp", "sftp-server"}, path.Base(forcedProgram))
	switch {
	case a.needsNoShell && forcedProgram == "internal-sftp": // sshd starts no shell
	case refuses(a.shell) || (a.shell != "" && s.root.Lacks(a.shell)):
		return refusal("", "that user's shell is %s", host.Quoted(a.shell))
	case a.needsNoShell:
	case config.Is("maxsessions", "0"):
		return refusal("MaxSessions", `MaxSessions is "0"`)
	case givesNoShell:
		return refusal("ForceCommand", "ForceCommand is %q", forced)
	case config.isSet("forcecommand"):
		return doubt("ForceCommand runs %q in place of a shell", forced)
	case config.isSet("chrootdirectory"):
		return doubt("ChrootDirectory confines that user to %s", host.Quoted(config["chrootdirectory"][0]))
	case a.uid != 0 && !s.root.Lacks("/etc/nologin"):
		return doubt("/etc/nologin admits only root for now")
	}
	return Login{Verdict: Possible}
}

// authentication judges the lists of AuthenticationMethods: a user needs all methods of one list.
func (s *Server) authentication(ctx context.Context, try attempt) (best Login) {
	lists := try.config["authenticationmethods"]
	if len(lists) == 0 || lists[0] == "any" {
		lists = []string{"publickey", "password", "keyboard-interactive", "gssapi-with-mic"}
	}
	for i, list := range lists {
		worst := Login{Verdict: Possible}
		for method := range strings.SplitSeq(list, ",") {
			login := try.byOtherMethod(method)
			if method == "publickey" {
				login = s.byKey(ctx, try, strings.Count(list, method))
			}
			if login.Verdict < worst.Verdict {
				worst = login
			}
		}
		if i == 0 || worst.Verdict > best.Verdict {
			best = worst
		}
	}
	return best
}

// byOtherMethod judges a method other than publickey.
func (try attempt) byOtherMethod(method string) Login {
	a, config := try.account, try.config
	mayType := a.uid != 0 || config.Is("permitrootlogin", "yes")
	method, _, _ = strings.Cut(method, ":")
	isPassword := method == "password" && config.Is("passwordauthentication", "yes")
	isPrompt := method == "keyboard-interactive" && config.Is("kbdinteractiveauthentication", "yes")
	switch {
	case (isPassword || isPrompt) && mayType && a.hasPassword():
		return Login{Verdict: Possible}
	case isPrompt && mayType:
		return doubt("that user has no password, and PAM may ask for something else")
	case config.Is("gssapiauthentication", "yes") && method == "gssapi-with-mic":
		return doubt("Kerberos decides")
	case config.Is("hostbasedauthentication", "yes") && method == "hostbased":
		return doubt("the client's host key decides")
	}
	return refusal("", "AuthenticationMethods demands %s, which that user cannot use", method)
}

// byKey judges a login that needs a number of different keys.
func (s *Server) byKey(ctx context.Context, try attempt, needed int) Login {
	const noKey = "that user has no SSH key that sshd accepts"
	a, config := try.account, try.config
	if config.Is("pubkeyauthentication", "no") {
		return refusal("PubkeyAuthentication", `PubkeyAuthentication is "no"`)
	}
	login := refusal("", noKey)
	accepted := map[Key]bool{}
	for _, file := range s.keyFiles(ctx, a, config["authorizedkeysfile"]) {
		for _, line := range s.keyLinesOf(file) {
			if !line.givesLogin(a.needsNoShell) {
				continue
			}
			switch judged := s.judgeKey(ctx, try, line); {
			case judged.Verdict == Possible:
				accepted[line.key] = true
			case judged.Verdict == Unknown:
				login = judged
			case login.Verdict == Refused:
				login = refusal("", "%s, because %s", noKey, judged.Reason)
			}
		}
	}
	if len(accepted) >= needed {
		return Login{Verdict: Possible}
	}
	for _, keyword := range otherKeySources {
		if config.isSet(strings.ToLower(keyword)) {
			return doubt("that user has no key in a file, and %s may give one", keyword)
		}
	}
	if len(accepted) > 0 && login.Verdict == Refused {
		return refusal("", "AuthenticationMethods demands %d different keys, and that user has %d", needed, len(accepted))
	}
	return login
}
