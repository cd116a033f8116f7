package health

import (
	"context"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/system/passwd"
	"golem/reconcilers/system/sshd"
)

const (
	pamDir      = "/etc/pam.d"
	sshdProgram = "/usr/sbin/sshd"
	sudoProgram = "/usr/bin/sudo"
)

// loginProbes returns the probes of the check "logins": each shell, each user's ssh keys, each PAM service, and sudo.
func (l *lookup) loginProbes(s Scope) (all []probe) {
	if l.root.Lacks(pamDir) { // without PAM, assume that the host has no logins
		return nil
	}
	seen := map[string]bool{}
	add := func(item string, fault func(context.Context) string, reads ...string) {
		if !seen[item] {
			seen[item] = true
			all = append(all, probe{
				check: "logins", item: item, countsIfNew: true,
				isAffected: func() bool { return s.touches(append(reads, item, l.root.Real(item))...) },
				run:        func(ctx context.Context) (string, error) { return fault(ctx), nil },
			})
		}
	}
	for line := range strings.SplitSeq(l.root.Read("/etc/passwd"), "\n") {
		user, home, shell := passwd.Field(line, 0), passwd.Field(line, 5), passwd.Field(line, 6)
		if shell == "" || slices.Contains([]string{"nologin", "false", "null", "nonexistent"}, path.Base(shell)) {
			continue
		}
		add(shell, func(context.Context) string {
			if fault := l.programFault(shell); fault != "" {
				return user + "'s shell " + fault
			}
			return ""
		}, "/etc/passwd")
		keys := path.Join(home, ".ssh/authorized_keys")
		add(keys, func(ctx context.Context) string { return l.keysFault(ctx, keys, user, passwd.Number(line, 2)) }, "/etc/passwd", "/etc/group", "/etc/ssh")
	}
	for _, entry := range l.root.List(pamDir) {
		if file := path.Join(pamDir, entry.Name()); loginService().MatchString(entry.Name()) {
			add(file, func(context.Context) string { return l.pamFault(file, 0) }, pamDir, "/usr/lib", "/lib")
		}
	}
	add(sudoProgram, func(context.Context) string {
		var st unix.Stat_t
		if unix.Stat(l.root.Path(sudoProgram), &st) == nil && (st.Uid != 0 || st.Mode&unix.S_ISUID == 0) {
			return sudoProgram + " must be owned by uid 0 and have the setuid bit set"
		}
		return ""
	})
	return all
}

// keysFault returns why sshd would ignore a user's authorized_keys, or "". sshd itself checks the modes only during a login.
func (l *lookup) keysFault(ctx context.Context, keys, user string, uid int) string {
	if _, err := os.Stat(l.root.Path(keys)); err != nil || l.root.Lacks(sshdProgram) {
		return ""
	}
	if p := sshd.UnsafePath(l.root, keys, user, uid, path.Dir(path.Dir(keys))); p != "" && l.isSshdStrict(ctx, user) {
		return fmt.Sprintf("sshd ignores %s: bad ownership or modes for %s", host.Quoted(keys), host.Quoted(p))
	}
	return ""
}

var defaultKeysFile = pattern.Of(`\.ssh/authorized_keys\b`)

// isSshdStrict reports whether sshd reads a user's ~/.ssh/authorized_keys with StrictModes on. `sshd -T` needs root and
// sshd's directory in /run. If it fails for root, sshd's defaults are assumed.
func (l *lookup) isSshdStrict(ctx context.Context, user string) bool {
	out, err := l.host.Query(ctx, 10*time.Second, sshdProgram, "-T", "-C", "user="+user)
	if err != nil {
		return l.host.UID == 0
	}
	settings := sshd.ParseSettings(string(out.Stdout))
	return settings.Is("strictmodes", "yes") && slices.ContainsFunc(settings["authorizedkeysfile"], defaultKeysFile().MatchString)
}

var (
	// loginService matches the PAM services for logging in. Other files in pam.d may be left over from removed packages.
	loginService = pattern.Of(`^(login|sshd|su|su-l|sudo|sudo-i|runuser|passwd|cron|other)$`)
	pamRule      = pattern.Of(`^\s*(?:@(include)|[a-zA-Z]+\s+(\[[^\]]*\]|\S+))\s+([^\s\\#]+)`)
)

// pamFault describes the first missing module or include of a PAM service, or returns "".
func (l *lookup) pamFault(file string, depth int) string {
	const deepest = 4
	dirs := host.Remember(&l.files, "PAM's modules", func() []string {
		return slices.Concat(l.root.Glob("/lib/*-linux-*/security"), l.root.Glob("/usr/lib/*-linux-*/security"), l.root.Glob("/lib*/security"))
	})
	find := func(name string, dirs ...string) string {
		if path.IsAbs(name) {
			dirs = []string{"/"}
		}
		for _, dir := range dirs {
			if at := path.Join(dir, name); !l.root.Lacks(at) {
				return at
			}
		}
		return ""
	}
	for line := range strings.Lines(l.root.Read(file)) {
		rule := pamRule().FindStringSubmatch(line)
		if rule == nil || depth > deepest {
			continue
		}
		switch control, name := rule[1]+rule[2], rule[3]; {
		case control == "include" || control == "substack":
			included := find(name, pamDir, "/usr/lib/pam.d")
			if included == "" {
				return fmt.Sprintf("%s includes %s, which does not exist", file, name)
			}
			if fault := l.pamFault(included, depth+1); fault != "" {
				return fault
			}
		case control == "optional" || strings.Contains(control, "module_unknown=ignore"):
		case find(name, dirs...) == "":
			return fmt.Sprintf("%s needs the module %s, which does not exist", file, name)
		}
	}
	return ""
}
