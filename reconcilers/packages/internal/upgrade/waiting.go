package upgrade

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"

	"golem/reconcilers/internal/dpkg"
	"golem/reconcilers/packages/internal/apt"
	"golem/reconcilers/port"
)

// WaitingKey returns a hash of the inputs of CountWaiting; "" if a change could go unnoticed.
func WaitingKey(w *port.World) (key string, hasApt bool) {
	if _, err := w.Host.ReadDir(apt.ConfigDir); err != nil {
		return "", false
	}
	files := apt.InputsFingerprint(w.Host)
	if files == "" {
		return "", true
	}
	inputs, declared := []byte(files), declaredPackages(w)
	for _, name := range slices.Sorted(maps.Keys(declared)) {
		attrs := declared[name].Glyph.Attrs
		inputs = fmt.Appendln(inputs, name, port.Str(attrs, "version"), port.Absent(attrs), attrs["source"] != nil)
	}
	return fmt.Sprintf("%x", sha256.Sum256(inputs)), true
}

// CountWaiting counts the packages that a plain upgrade would upgrade, and those of them that would get a security update.
func CountWaiting(ctx context.Context, w *port.World) (all, security int, err error) {
	if !plainApt(ctx, w).HasLists() {
		return 0, 0, port.WithHint("apt has no lists", "golem upgrade")
	}
	c, err := choose(ctx, w, Wish{})
	if err != nil || len(c.packages) == 0 {
		return 0, 0, err
	}
	archives, err := c.apt.SecuritySources()
	isSecurityArchive := func(source string) bool { return slices.Contains(archives, source) }
	for _, p := range c.packages {
		if p.From == "" {
			continue
		}
		all++
		if slices.ContainsFunc(c.newer(p.Name), func(version string) bool {
			return dpkg.CompareVersions(version, p.To) <= 0 && slices.ContainsFunc(c.offers[p.Name].Sources[version], isSecurityArchive)
		}) {
			security++
		}
	}
	return all, security, err
}
