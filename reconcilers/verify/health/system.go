package health

import (
	"context"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/system/dpkg"
)

const (
	dpkgProgram = "/usr/bin/dpkg"
	caBundle    = "/etc/ssl/certs/ca-certificates.crt"
)

// systemProbes returns the probes of dpkg, ca-bundle and logins.
func systemProbes(h *host.Host, s Scope) (all []probe) {
	l := newLookup(h)
	add := func(check string, run func(context.Context) (string, error), reads ...string) {
		all = append(all, probe{check: check, countsIfNew: true, run: run, isAffected: func() bool { return s.touches(reads...) }})
	}
	if !l.root.Lacks(dpkgProgram) {
		add("dpkg", l.dpkgFault, dpkg.Dir, "/etc/dpkg", "/etc/passwd", "/etc/group", "/usr/bin", "/usr/sbin", "/bin", "/sbin")
	}
	if !l.root.Lacks("/usr/sbin/update-ca-certificates") {
		add("ca-bundle", func(context.Context) (string, error) { return bundleFault(l.root.Read(caBundle)), nil }, caBundle)
	}
	return append(all, l.loginProbes(s)...)
}

// dpkgFault returns why dpkg or apt would refuse to install a package, or "".
func (l *lookup) dpkgFault(ctx context.Context) (string, error) {
	for _, name := range []string{"sh", "rm", "tar", "diff", "dpkg-deb", "ldconfig", "start-stop-daemon"} { // dpkg insists on them
		if fault := l.programFault(name); fault != "" {
			return "dpkg's helper " + fault, nil
		}
	}
	overrides, err := dpkg.StatOverrides(l.host)
	if err != nil {
		return "", err
	}
	for line := range strings.Lines(overrides) {
		fields := strings.Fields(line)
		if len(fields) < 4 {
			return "syntax error in " + dpkg.StatOverrideFile, nil
		}
		if missing, err := l.missingAccount(ctx, fields[:1], fields[1:2]); missing != "" || err != nil {
			return fmt.Sprintf("unknown system %s in %s", missing, dpkg.StatOverrideFile), err
		}
	}
	fault, err := l.databaseFault(ctx)
	if fault == "" && err == nil {
		_, err = l.host.Query(ctx, host.QueryTimeout, "dpkg-divert", "--list")
	}
	if failed, is := errors.AsType[*host.CommandError](err); is && failed.Code > 0 {
		fault, err = firstLine(l.host, strings.ReplaceAll(failed.Error(), ":\n", ":")), nil
	}
	if fault != "" && (l.isLocked(dpkg.Dir+"/lock-frontend") || l.isLocked(dpkg.Dir+"/lock")) {
		return "", errors.New("another apt or dpkg is at work")
	}
	return fault, err
}

func (l *lookup) databaseFault(ctx context.Context) (string, error) {
	if _, err := l.host.Query(ctx, host.QueryTimeout, dpkgProgram, "--print-architecture"); err != nil { // reads dpkg.cfg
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

// bundleFault returns why OpenSSL would reject a CA bundle, or "". It parses only each certificate's outer structure,
// because package x509 rejects some certificates that OpenSSL accepts.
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
