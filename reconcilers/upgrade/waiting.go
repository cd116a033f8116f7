package upgrade

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"os/exec"
	"slices"

	"golem/internal/phrases"
	"golem/reconcilers/port"
	"golem/reconcilers/system/aptget"
	"golem/reconcilers/system/dpkg"
)

// WaitingKey returns a cache key for the number of pending upgrades: a hash of apt's files and the declared packages.
// It returns "" if the number must not be cached, because a change to those files could go unnoticed.
func WaitingKey(w *port.World) (key string, hasApt bool) {
	if _, err := w.Host.ReadDir(aptget.ConfigDir); err != nil {
		return "", false
	}
	if _, err := exec.LookPath("apt-get"); err != nil && w.Host.Exec == nil {
		return "", false
	}
	files := aptget.InputsFingerprint(w.Host)
	if files == "" {
		return "", true
	}
	inputs, declared := []byte(files), declaredPackages(w)
	for _, name := range slices.Sorted(maps.Keys(declared)) {
		args := aptArgumentsOf(declared[name].Glyph.Attrs)
		inputs = fmt.Appendln(inputs, name, args.version, args.absent, args.hasSource)
	}
	return fmt.Sprintf("%x", sha256.Sum256(inputs)), true
}

// Waiting describes a host's pending upgrades.
type Waiting struct {
	// All counts the packages that an unattended upgrade would upgrade, and Security those with a security update.
	All, Security int
	// KeptBack lists the packages that an unattended upgrade would skip, if their new version was rolled back earlier or
	// is a security update. SecurityKeptBack counts those with a security update.
	KeptBack         []port.KeptBack
	SecurityKeptBack int
}

// CountWaiting counts the pending upgrades, without updating apt's lists.
func CountWaiting(ctx context.Context, w *port.World, blocks []Block) (waiting Waiting, err error) {
	if !plainApt(ctx, w).HasLists() {
		return waiting, phrases.WithHint("apt has no lists", "golem upgrade")
	}
	c, err := choose(ctx, w, Wish{Blocks: blocks})
	if err != nil {
		return waiting, err
	}
	keptBack, _ := c.keptBack()
	if len(c.unblocked)+len(keptBack) == 0 {
		return waiting, nil
	}
	archives, err := c.apt.SecuritySources()
	isSecurityArchive := func(source string) bool { return slices.Contains(archives, source) }
	hasSecurityUpdate := func(name, upTo string) bool {
		return slices.ContainsFunc(c.newer(name), func(version string) bool {
			return dpkg.CompareVersions(version, upTo) <= 0 && slices.ContainsFunc(c.offers[name].Sources[version], isSecurityArchive)
		})
	}
	for _, p := range c.packages {
		if p.From != "" {
			waiting.All++
		}
		if hasSecurityUpdate(p.Name, p.To) {
			waiting.Security++
		}
	}
	for _, kept := range keptBack {
		isSecurity := hasSecurityUpdate(kept.Name, kept.Available)
		if isSecurity {
			waiting.SecurityKeptBack++
		}
		if isSecurity || slices.Contains(namesOf(c.unblocked), kept.Name) {
			waiting.KeptBack = append(waiting.KeptBack, kept)
		}
	}
	return waiting, err
}
