package aptget

import (
	"cmp"
	"errors"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/system/dpkg"
)

// ErrUnknownRelease means that apt's lists have no release of the requested name.
var ErrUnknownRelease = errors.New("unknown release")

// OfferFrom is Offer with a target release, as with apt's -t. An empty release means none.
func (c Client) OfferFrom(release, name string) (*Offer, error) {
	if release == "" {
		return c.Offer(name)
	}
	l, id := c.lists(), name+"/"+release
	l.mu.Lock()
	defer l.mu.Unlock()
	if o, known := l.offers[id]; known {
		return o, nil
	}
	out, err := c.query("apt-cache", "-t", release, "policy", "--", name)
	switch {
	case strings.Contains(string(out.Stderr), "is invalid for APT::Default-Release"):
		return nil, ErrUnknownRelease
	case err != nil:
		return nil, host.Wrap(err, "ask apt about", id)
	}
	l.offers[id] = readPolicy(string(out.Stdout))[name]
	return l.offers[id], nil
}

// Releases maps each package index, named as in Offer.Sources, to the name of its release, if it has one.
func (c Client) Releases() (map[string]string, error) {
	out, err := c.query("apt-cache", "policy")
	if err != nil {
		return nil, host.Wrap(err, "ask apt about", "releases")
	}
	releases, index := map[string]string{}, ""
	for line := range strings.Lines(string(out.Stdout)) {
		word, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
		if word != "release" {
			index = rest
			continue
		}
		fields := map[string]string{}
		for field := range strings.SplitSeq(rest, ",") {
			letter, value, _ := strings.Cut(field, "=")
			fields[letter] = value
		}
		suite, codename := fields["a"], fields["n"]
		name := cmp.Or(codename, suite) // Debian's suites, like "stable-backports", change their meaning
		if strings.HasPrefix(suite, codename) {
			name = suite // all of Ubuntu's suites have one codename
		}
		if name != "" && index != dpkg.StatusFile {
			releases[index] = name
		}
	}
	return releases, nil
}
