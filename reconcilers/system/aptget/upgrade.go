package aptget

import (
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/system/dpkg"
)

// An Upgrade describes one call of apt that upgrades the host. The simulation, the download and the run use the same
// arguments, so that apt updates its auto/manual marks as in a manual upgrade.
type Upgrade struct {
	// Full allows removals.
	Full bool
	// Only names the packages to upgrade; nil for all.
	Only []string
	// Blocked lists the versions that apt must not install, as "name=version". The version "*" blocks the whole package.
	Blocked []string
}

// withUpgrade builds the apt-get arguments for u, and passes them to the callback. They may name a temporary
// preferences file, which is deleted when the callback returns.
func (c Client) withUpgrade(u Upgrade, do func(args []string) error) error {
	args := []string{"--allow-downgrades"} // a pin may require a downgrade, and the plan shows it
	if len(u.Blocked) > 0 {
		dir, err := c.w.Host.ScratchDir("pins")
		if err != nil {
			return err
		}
		defer os.RemoveAll(dir)
		file := path.Join(dir, "preferences")
		if err := c.writePins(file, u.Blocked); err != nil {
			return fmt.Errorf("write apt's pins: %w", err)
		}
		args = append(args, "-o", "Dir::Etc::Preferences="+file)
	}
	switch {
	case u.Only != nil:
		args = append(append(args, "--only-upgrade", "install"), u.Only...)
	case u.Full:
		args = append(args, "dist-upgrade")
	default:
		args = append(args, "--with-new-pkgs", "upgrade")
	}
	return do(args)
}

// writePins writes a preferences file with negative pins for the blocked versions, followed by the host's preferences.
// apt uses the first matching pin.
func (c Client) writePins(file string, blocked []string) error {
	var text []byte
	for _, one := range blocked {
		name, version, _ := strings.Cut(one, "=")
		text = fmt.Appendf(text, "Package: %s\nPin: version %s\nPin-Priority: -1\n\n", name, version)
	}
	own, err := os.ReadFile(path.Join(c.w.Host.Root, ConfigDir, "preferences"))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return os.WriteFile(file, append(text, own...), 0o600)
}

// SimulateUpgrade returns the actions that an upgrade would take.
func (c Client) SimulateUpgrade(db *dpkg.Database, u Upgrade) ([]Action, error) {
	return c.KeptSimulation(fmt.Sprint("upgrade ", u), func() (actions []Action, err error) {
		err = c.withUpgrade(u, func(args []string) error {
			out, err := c.query(append(getCommand("-s", "-o", "APT::Get::Show-User-Simulation-Note=false"), args...)...)
			actions = readActions(db, string(out.Stdout))
			return refusal(out, err)
		})
		return actions, err
	})
}

// FetchUpgrade downloads the package files of an upgrade into apt's cache.
func (c Client) FetchUpgrade(u Upgrade) error {
	return c.withUpgrade(u, func(args []string) error {
		argv := append(getCommand("--download-only"), args...)
		return c.whyFailed(c.runWhenUnlocked(host.Command{Argv: argv, Env: dpkg.Unattended, Awaited: true, Timeout: c.w.Timeout}))
	})
}

// RunUpgrade runs an upgrade, with further flags for apt-get.
func (c Client) RunUpgrade(u Upgrade, flags ...string) error {
	return c.withUpgrade(u, func(args []string) error {
		command := c.transaction(slices.Concat(flags, args))
		command.ClipOutput, command.DefaultUmask = true, true
		return c.whyFailed(c.runWhenUnlocked(command))
	})
}

// WasLockedOut reports whether a call of apt ended at once, because another program had one of its locks.
func WasLockedOut(h *host.Host, out host.Output) bool {
	locked, ok := errors.AsType[*LockedError](lockedOut(h, out))
	return ok && locked.Path != dpkg.Dir+"/lock" && !strings.Contains(string(out.Stdout), "(Reading database")
}

// SecuritySources lists the indexes of the security archives, in the format of Offer.Sources. Their label, suite or
// codename ends in "-security" on Debian, Ubuntu and Ubuntu ESM.
func (c Client) SecuritySources() ([]string, error) {
	out, err := c.query("apt-cache", "policy")
	if err != nil {
		return nil, fmt.Errorf("ask apt about its archives: %w", err)
	}
	return readSecuritySources(string(out.Stdout)), nil
}

func readSecuritySources(policy string) (all []string) {
	source := ""
	isSecurity := func(field string) bool {
		key, value, _ := strings.Cut(field, "=")
		return slices.Contains([]string{"a", "n", "l"}, key) && strings.HasSuffix(strings.ToLower(value), "-security")
	}
	for line := range strings.Lines(policy) {
		first, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
		if first != "release" {
			source = rest
		} else if slices.ContainsFunc(strings.Split(rest, ","), isSecurity) {
			all = append(all, source)
		}
	}
	return all
}

// FetchedFile returns the package file of a version that apt has downloaded, named as "name=version".
func (c Client) FetchedFile(pinned string) (string, error) {
	out, err := c.query("apt-get", "-q", "--print-uris", "download", pinned)
	if err != nil {
		return "", host.Wrap(refusal(out, err), "ask apt for the file of", pinned)
	}
	for line := range strings.Lines(string(out.Stdout)) {
		words := strings.Fields(line) // 'URI' name size sum
		if len(words) < 2 || !strings.HasPrefix(words[0], "'") {
			continue
		}
		if local, isLocal := strings.CutPrefix(strings.Trim(words[0], "'"), "file:"); isLocal { // apt does not copy local files into its cache
			return url.PathUnescape(local)
		}
		return "/var/cache/apt/archives/" + words[1], nil
	}
	return "", fmt.Errorf("ask apt for the file of %s: it names none", pinned)
}

// UpgradesUnattended reports whether apt's timer is set to run unattended-upgrades.
func (c Client) UpgradesUnattended() (bool, error) {
	out, err := c.query("apt-config", "dump", "--format", "%v%n", "APT::Periodic::Unattended-Upgrade")
	if err != nil {
		return false, fmt.Errorf("ask apt about unattended upgrades: %w", err)
	}
	interval := strings.TrimSpace(string(out.Stdout))
	return interval != "" && interval != "0", nil
}

// Unused lists the packages that apt-get autoremove would remove.
func (c Client) Unused(db *dpkg.Database) (names []string, err error) {
	out, err := c.query("apt-get", "-s", "-q", "autoremove")
	if err != nil {
		return nil, fmt.Errorf("ask apt about unused packages: %w", refusal(out, err))
	}
	for _, a := range readActions(db, string(out.Stdout)) {
		if a.Version == "" {
			names = append(names, a.Resource)
		}
	}
	return names, nil
}
