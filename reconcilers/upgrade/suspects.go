package upgrade

import (
	"errors"
	"regexp"
	"slices"
	"strings"
	"time"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/system/configtest"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/system/restart"
	"golem/state"
)

// This file attributes a failed upgrade to the packages that probably caused it.

const timeoutHint = "if apt needs more time, raise timeout in the policy block of /etc/golem/golem.hcl"

// findSuspects maps each service or check to the packages to blame if it fails, based on the files in use before the upgrade.
func (k *work) findSuspects(h *host.Host) (map[string][]string, error) {
	used, err := restart.UsedFiles(h, k.files)
	all := map[string][]string{}
	add := func(key string, names ...string) {
		for _, name := range names {
			if !slices.Contains(all[key], name) {
				all[key] = append(all[key], name)
			}
		}
	}
	for unit, files := range used {
		for _, file := range files {
			add(unit, k.shippers[file]...)
		}
	}
	for _, name := range k.record.Names() {
		for _, unit := range k.units[name] {
			add(unit, name)
		}
		if isKernel(name) {
			add("kernel", name)
		}
	}
	for _, test := range configtest.Installed(h) {
		add(test.Check, all[test.Unit]...)
	}
	return all, err
}

// An aptFailure is a failed call of apt, with the packages that dpkg was working on.
type aptFailure struct {
	error
	suspects []string
	timeout  time.Duration // the policy's timeout, if apt exceeded it
	// changedNothing reports that apt gave up with all packages in their old versions, as when a hook refuses.
	changedNothing bool
}

func (e *aptFailure) Unwrap() error { return e.error }

// blameApt wraps apt's error with the packages that dpkg failed on. timeout is 0 unless apt exceeded it.
func (r *Record) blameApt(h *host.Host, failure error, timeout time.Duration) error {
	entries, _, err := dpkg.ReadEntries(h, r.Native)
	if err != nil {
		return errors.Join(failure, err)
	}
	blamed := &aptFailure{error: failure, timeout: timeout, changedNothing: timeout == 0}
	for _, p := range r.Packages {
		name, _, _ := strings.Cut(p.Name, ":")
		is := entries.Package(p.Name)
		if is.HasFiles() && is.Version != p.From {
			blamed.changedNothing = false
		}
		isStuck := (is.Status == halfConfigured || is.Status == dpkg.HalfInstalled) && is.Version != r.Unconfigured[p.Name]
		// After a failed unpack, dpkg restores the old version, and names only the package's file.
		notUnpacked := regexp.MustCompile(`error processing archive \S*/(\d+-)?` + regexp.QuoteMeta(name) + `_`)
		if isStuck || notUnpacked.MatchString(failure.Error()) {
			blamed.suspects = append(blamed.suspects, p.Name)
		}
	}
	if timeout != 0 {
		return phrases.WrapWithHint(blamed, timeoutHint)
	}
	return blamed
}

// Block returns the versions that unattended runs must skip after this upgrade was rolled back. failedChecks has a line
// "CHECK: CAUSE" for each check that the upgrade broke, and failure is its error. Both may be nil.
func (r *Record) Block(revision int, failedChecks []string, failure error, earlier []Block) Block {
	ofApt := &aptFailure{}
	errors.As(failure, &ofApt)
	suspects := slices.Clone(ofApt.suspects)
	for _, line := range failedChecks {
		check, _, _ := strings.Cut(line, " ") // like "config:nginx:" or "kernel"
		suspects = append(suspects, r.Suspects[strings.TrimSuffix(check, ":")]...)
		for word := range strings.FieldsFuncSeq(line, func(c rune) bool { return c == ' ' || c == ':' }) {
			if strings.HasSuffix(word, ".service") {
				suspects = append(suspects, r.Suspects[word]...)
			}
		}
	}
	b := Block{Revision: revision, Timeout: ofApt.timeout}
	b.Versions = slices.DeleteFunc(slices.Clone(r.Packages), func(p Package) bool { return p.To == "" || !slices.Contains(suspects, p.Name) })
	if len(b.Versions) == 0 && !ofApt.changedNothing { // block only upgraded packages: their next versions may need the same new dependencies
		b.Versions, b.IsWholeSet = slices.DeleteFunc(slices.Clone(r.Packages), func(p Package) bool { return p.op() != state.Replace }), true
	}
	timedOutBefore := func(was Block) bool { return was.Timeout == b.Timeout && slices.ContainsFunc(b.Versions, was.has) }
	if b.Timeout != 0 && !slices.ContainsFunc(earlier, timedOutBefore) {
		b.Versions, b.IsFirstTimeout = r.Packages, true
	}
	return b
}
