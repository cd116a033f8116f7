package health

import (
	"context"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/passwd"
	"golem/scrolls/pattern"
)

const (
	pamDir      = "/etc/pam.d"
	sudoProgram = "/usr/bin/sudo"
)

// loginProbes returns the items of logins: each shell, each user's ssh keys, each PAM service, and sudo.
func (l *lookup) loginProbes(s Scope) (all []probe) {
	if l.root.Lacks(pamDir) { // nobody logs in
		return nil
	}
	seen := map[string]bool{}
	add := func(item string, fault func() string, reads ...string) {
		if !seen[item] {
			seen[item] = true
			all = append(all, probe{
				check: "logins", item: item, countsIfNew: true,
				isAffected: func() bool { return s.touches(append(reads, item, l.root.Real(item))...) },
				run:        func(context.Context) (string, error) { return fault(), nil },
			})
		}
	}
	for line := range strings.SplitSeq(l.root.Read("/etc/passwd"), "\n") {
		user, home, shell := passwd.Field(line, 0), passwd.Field(line, 5), passwd.Field(line, 6)
		if shell == "" || slices.Contains([]string{"nologin", "false", "null", "nonexistent"}, path.Base(shell)) {
			continue
		}
		add(shell, func() string {
			if fault := l.programFault(shell); fault != "" {
				return user + "'s shell " + fault
			}
			return ""
		}, "/etc/passwd")
		keys := path.Join(home, ".ssh/authorized_keys")
		add(keys, func() string { return l.keysFault(keys, passwd.Number(line, 2), passwd.Number(line, 3)) })
	}
	for _, entry := range l.root.List(pamDir) {
		if file := path.Join(pamDir, entry.Name()); loginService().MatchString(entry.Name()) {
			add(file, func() string { return l.pamFault(file, 0) }, pamDir, "/usr/lib", "/lib")
		}
	}
	add(sudoProgram, func() string {
		var st unix.Stat_t
		if unix.Stat(l.root.Path(sudoProgram), &st) == nil && (st.Uid != 0 || st.Mode&unix.S_ISUID == 0) {
			return sudoProgram + " must be owned by uid 0 and have the setuid bit set"
		}
		return ""
	})
	return all
}

// laxSshd matches the settings with which the modes of ~/.ssh/authorized_keys may not matter.
var laxSshd = pattern.Of(`(?im)^\s*(StrictModes\s+no|AuthorizedKeysFile\s+(/|none))`)

// keysFault says why sshd would ignore a user's authorized_keys. Debian's sshd lets the user's own group write.
func (l *lookup) keysFault(keys string, uid, gid int) string {
	if _, err := os.Stat(l.root.Path(keys)); err != nil || l.root.Lacks("/usr/sbin/sshd") {
		return ""
	}
	for _, p := range []string{keys, path.Dir(keys), path.Dir(path.Dir(keys))} {
		var st unix.Stat_t
		if unix.Stat(l.root.Path(p), &st) != nil {
			continue
		}
		isForeign := st.Uid != 0 && int(st.Uid) != uid
		isOpen := st.Mode&0o002 != 0 || (st.Mode&0o020 != 0 && int(st.Gid) != gid)
		if (isForeign || isOpen) && l.isSshdStrict() {
			return fmt.Sprintf("sshd ignores %s: bad ownership or modes for %s", host.Quoted(keys), host.Quoted(p))
		}
	}
	return ""
}

func (l *lookup) isSshdStrict() bool {
	files := append(l.root.Glob("/etc/ssh/sshd_config.d/*.conf"), "/etc/ssh/sshd_config")
	return !slices.ContainsFunc(files, func(file string) bool { return laxSshd().MatchString(l.root.Read(file)) })
}

var (
	// loginService matches the PAM services by which people get in. The file of another service may be left from a removed package.
	loginService = pattern.Of(`^(login|sshd|su|su-l|sudo|sudo-i|runuser|passwd|cron|other)$`)
	pamRule      = pattern.Of(`^\s*(?:@(include)|[a-zA-Z]+\s+(\[[^\]]*\]|\S+))\s+([^\s\\#]+)`)
)

// pamFault names a module or an included file that a PAM service needs, and the host lacks.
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
