package health

import (
	"context"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/dpkg"
	"golem/scrolls/pattern"
)

const (
	dpkgProgram = "/usr/bin/dpkg"
	caBundle    = "/etc/ssl/certs/ca-certificates.crt"
	pamDir      = "/etc/pam.d"
)

// systemProbes returns the probes of dpkg, ca-bundle and logins.
func systemProbes(h *host.Host, s Scope) (all []probe) {
	l := newLookup(h)
	add := func(check, item string, run func(context.Context) (string, error), reads ...string) {
		all = append(all, probe{check: check, item: item, countsIfNew: true, run: run, isAffected: func() bool { return s.touches(reads...) }})
	}
	if !l.root.Lacks(dpkgProgram) {
		add("dpkg", "", l.dpkgFault, dpkg.Dir, "/etc/dpkg", "/etc/passwd", "/etc/group", "/usr/bin", "/usr/sbin", "/bin", "/sbin")
	}
	if !l.root.Lacks("/usr/sbin/update-ca-certificates") {
		add("ca-bundle", "", func(context.Context) (string, error) { return bundleFault(l.root.Read(caBundle)), nil }, caBundle)
	}
	if l.root.Lacks(pamDir) { // nobody logs in
		return all
	}
	seen := map[string]bool{}
	for line := range strings.Lines(l.root.Read("/etc/passwd")) {
		fields := strings.Split(strings.TrimSpace(line), ":")
		user, shell := fields[0], fields[len(fields)-1]
		barsLogin := slices.Contains([]string{"nologin", "false", "null", "nonexistent"}, path.Base(shell))
		hasShell := len(fields) == 7 && shell != "" && !barsLogin
		if !hasShell || seen[shell] {
			continue
		}
		seen[shell] = true
		add("logins", shell, func(context.Context) (string, error) {
			if fault := l.programFault(shell); fault != "" {
				return user + "'s shell " + fault, nil
			}
			return "", nil
		}, "/etc/passwd", shell, l.root.Real(shell))
	}
	for _, entry := range l.root.List(pamDir) {
		if file := path.Join(pamDir, entry.Name()); loginService().MatchString(entry.Name()) {
			add("logins", file, func(context.Context) (string, error) { return l.pamFault(file, 0), nil }, pamDir, "/usr/lib", "/lib")
		}
	}
	return all
}

// dpkgFault says why dpkg, or apt above it, would refuse to install a package.
func (l *lookup) dpkgFault(ctx context.Context) (string, error) {
	for _, name := range []string{"sh", "rm", "tar", "diff", "dpkg-deb", "ldconfig", "start-stop-daemon"} { // dpkg insists on them
		if fault := l.programFault(name); fault != "" {
			return "dpkg's helper " + fault, nil
		}
	}
	for line := range strings.Lines(l.root.Read(dpkg.StatOverrideFile)) {
		fields := strings.Fields(line)
		if len(fields) < 4 {
			return "syntax error in " + dpkg.StatOverrideFile, nil
		}
		if missing, err := l.missingAccount(ctx, fields[:1], fields[1:2]); missing != "" || err != nil {
			return fmt.Sprintf("unknown system %s in %s", missing, dpkg.StatOverrideFile), err
		}
	}
	if strings.Count(l.root.Read(dpkg.DiversionsFile), "\n")%3 != 0 {
		return "unexpected end of " + dpkg.DiversionsFile, nil
	}
	fault, err := l.databaseFault(ctx)
	if failed, is := errors.AsType[*host.CommandError](err); is && failed.Code > 0 {
		fault, err = firstLine(l.host, strings.ReplaceAll(failed.Error(), ":\n", ":")), nil
	}
	if fault != "" && (l.isLocked(dpkg.Dir+"/lock-frontend") || l.isLocked(dpkg.Dir+"/lock")) {
		return "", errors.New("another apt or dpkg is at work")
	}
	return fault, err
}

func (l *lookup) databaseFault(ctx context.Context) (string, error) {
	if _, err := l.host.Run(ctx, host.QueryTimeout, dpkgProgram, "--print-architecture"); err != nil { // reads dpkg.cfg
		return "", err
	}
	packages, err := dpkg.Query(ctx, l.host)
	if err != nil {
		return "", err
	}
	db, err := dpkg.NewDatabase(l.host, packages)
	if err != nil {
		return err.Error(), nil
	}
	if unfinished := db.Unfinished(); len(unfinished) > 0 {
		return "dpkg has not finished " + unfinished[0], nil
	}
	if dpkg.HasUpdates(l.host) {
		return "dpkg was interrupted", nil
	}
	for _, f := range db.Faults() {
		if !f.Clashes {
			return fmt.Sprintf("%s depends on %s, which is not installed", f.Package, f.Other), nil
		}
	}
	return "", nil
}

// isLocked reports whether another process holds a lock on a file.
func (l *lookup) isLocked(file string) bool {
	f, err := os.Open(l.root.Path(file))
	if err != nil {
		return false
	}
	defer f.Close()
	lock := unix.Flock_t{Type: unix.F_WRLCK}
	return unix.FcntlFlock(f.Fd(), unix.F_GETLK, &lock) == nil && lock.Type != unix.F_UNLCK
}

// bundleFault says why OpenSSL would not read a bundle. It reads only the outer form of each certificate, because package x509
// refuses some that OpenSSL accepts.
func bundleFault(text string) string {
	good := 0
	for block, rest := pem.Decode([]byte(text)); block != nil; block, rest = pem.Decode(rest) {
		var certificate struct{ Body, Algorithm, Signature asn1.RawValue }
		if _, err := asn1.Unmarshal(block.Bytes, &certificate); err == nil || block.Type != "CERTIFICATE" {
			good++
		}
	}
	switch all := max(strings.Count(text, "-----BEGIN "), strings.Count(text, "-----END ")); {
	case all == 0:
		return caBundle + " has no certificate"
	case good < all:
		return fmt.Sprintf("only %d of the %d certificates in %s can be read", good, all, caBundle)
	}
	return ""
}

var (
	// loginService matches the PAM services by which people get in. The file of another service may be left from a removed package.
	loginService = pattern.Of(`^(login|sshd|su|su-l|sudo|sudo-i|runuser|passwd|cron|other)$`)
	pamRule      = pattern.Of(`^\s*(?:@(include)|[a-zA-Z]+\s+(\[[^\]]*\]|\S+))\s+([^\s\\#]+)`)
)

// pamFault names a module or an included file that a PAM service needs, and the host lacks.
func (l *lookup) pamFault(file string, depth int) string {
	const deepest = 4
	dirs := host.Remember(&l.accounts, "PAM's modules", func() []string {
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
