package apt

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/aptget"
	"golem/reconcilers/system/dpkg"
	"golem/scrolls"
)

// This file handles the argument release, which is apt's -t.

func releaseOf(g *scrolls.Glyph) string { return argumentsOf(g.Attrs).release }

// release returns the release that the package's glyphs name, or "".
func (t *turn) release() string {
	for _, g := range t.Set {
		if release := releaseOf(g); release != "" {
			return release
		}
	}
	return ""
}

// entersRelease reports whether a glyph newly names a release, and no version. An installed package is then upgraded once.
func (t *turn) entersRelease() bool {
	return !t.w.RollsBack && slices.ContainsFunc(t.Set, func(g *scrolls.Glyph) bool {
		args, old := argumentsOf(g.Attrs), t.Layer(g.Key)
		isNew := old == nil || releaseOf(old.Glyph) != args.release
		return args.release != "" && !args.hasVersion && isNew
	})
}

// offerError returns the error for a failed query of the package's versions. Like lack, it returns nil for an unknown
// release that an earlier change in the run may add.
func (t *turn) offerError(err error) error {
	if !errors.Is(err, aptget.ErrUnknownRelease) {
		return err
	}
	releases, err := t.apt().Releases()
	if err != nil {
		return err
	}
	text := fmt.Sprintf("no archive on this host has the release %q", t.release())
	if names := slices.Compact(slices.Sorted(maps.Values(releases))); len(names) > 0 {
		text += "; there is " + strings.Join(names, ", ")
	}
	return t.lack(&port.AttrError{Attr: "release", Summary: "Unknown release", Err: host.ErrText(
		text + ". Correct the name, or declare a repository with that suite above the package")})
}

// lackingReleases returns the glyphs that need a release which apt's lists do not have.
func (v view) lackingReleases(packages, applied []*scrolls.Glyph) (lacking []*scrolls.Glyph, err error) {
	for _, g := range packages {
		name, release := namedBy(v.db, g), releaseOf(g)
		isSame := func(old *scrolls.Glyph) bool { return old.Key == g.Key && releaseOf(old) == release }
		if release == "" || (v.db.State(name).Installed() && slices.ContainsFunc(applied, isSame)) {
			continue
		}
		if _, err := v.apt().OfferFrom(release, name); errors.Is(err, aptget.ErrUnknownRelease) {
			lacking = append(lacking, g)
		} else if err != nil {
			return nil, err
		}
	}
	return lacking, nil
}

// releaseOptions returns apt's options for the release that the turns install from. Batch allows only one.
func releaseOptions(turns []*turn) []string {
	for _, t := range turns {
		if t.installs() && t.release() != "" {
			return []string{"-t", t.release()}
		}
	}
	return nil
}

// exactDependency matches apt's complaint about a dependency on one exact version.
var exactDependency = pattern.Of(`Depends: (\S+) \(= ([^)]+)\) but \S+ is to be installed`)

// dependencyHint returns the block to write if apt refused a package because its declared version is not the candidate,
// and so needs other versions of its dependencies, too. Otherwise it returns "". said is apt's complaint.
func (t *turn) dependencyHint(said string) (string, error) {
	isFromArchive := len(t.Set) > 0 && t.installs() && t.from == nil
	if !isFromArchive || !strings.Contains(said, "Depends:") {
		return "", nil
	}
	o, err := t.apt().Offer(t.Resource)
	if err != nil || o == nil || o.Candidate == t.want.Version {
		return "", err
	}
	if t.release() == "" && dpkg.CompareVersions(t.want.Version, o.Candidate) > 0 {
		releases, err := t.apt().Releases()
		if err != nil {
			return "", err
		}
		for _, index := range o.Sources[t.want.Version] {
			if release := releases[index]; release != "" {
				return fmt.Sprintf("Version %s is in %s. To take its dependencies from there, too, write: apt %q { release = %[2]q }",
					t.want.Version, release, t.Resource), nil
			}
		}
	}
	if m := exactDependency().FindStringSubmatch(said); m != nil {
		return fmt.Sprintf("Declare that dependency above it: apt %q { version = %q }", m[1], m[2]), nil
	}
	return "", nil
}
