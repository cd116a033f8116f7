package capture

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/system/rpm"
	"golem/reconcilers/undo/changeset"
)

// A PackageChange is a package that a command installed, upgraded or removed.
type PackageChange = dpkg.Change

// bootPackages lists name prefixes of packages whose scripts write to disks and firmware, which the sandbox cannot access.
var bootPackages = []string{"linux-image-", "grub-pc", "grub-efi", "shim-signed", "systemd-boot", "flash-kernel", "raspi-firmware", "proxmox-kernel-"}

const packagesBeyondOnly = "it changes the packages of this host, and `capture` lists only some directories"

// findPackages records the packages that the command changed. It returns an error if golem cannot apply those changes.
func (c *comparison) findPackages() error {
	view := c.out.View()
	if same, err := dpkg.SameStatus(c.h, view); same || err != nil {
		return err
	}
	before, err := dpkg.ReadInventory(c.h)
	if err != nil {
		return err
	}
	after, err := dpkg.ReadInventory(view)
	if err != nil {
		return err
	}
	c.out.Versions, c.out.Packages = dpkg.Changes(before, after), []string{}
	for _, change := range c.out.Versions {
		if change.From == "" && !after[change.Name].Auto {
			c.out.Packages = append(c.out.Packages, change.Name)
		}
		if slices.ContainsFunc(bootPackages, func(prefix string) bool { return strings.HasPrefix(change.Name, prefix) }) {
			return &BootError{change.Name}
		}
	}
	if !c.opts.Packages {
		return &PackagesError{c.out.Packages}
	}
	if len(c.opts.Only) > 0 {
		return &RefusedError{packagesBeyondOnly}
	}
	return nil
}

// markPackages sets each path's Package to the changed package that ships it, or shipped it before.
func markPackages(paths []changeset.Path, changes []PackageChange, hosts ...*host.Host) error {
	names := []string{}
	for _, change := range changes {
		names = append(names, change.Name)
	}
	for _, h := range hosts {
		owners, err := dpkg.Owners(h, names)
		if err != nil {
			return err
		}
		for i := range paths {
			if name := owners[string(paths[i].Path)]; name != "" {
				paths[i].Package = name
			}
		}
	}
	return nil
}

// packageLogs lists the logs of dpkg and its helpers. Lines that a command adds in the sandbox are appended on the host too.
var packageLogs = []string{"/var/log/dpkg.log", "/var/log/apt/history.log", "/var/log/alternatives.log"}

// findLogLines records the lines that the command appended to packageLogs.
func (c *comparison) findLogLines() error {
	for _, at := range packageLogs {
		var had int64
		if st, err := os.Stat(path.Join(c.h.Root, at)); err == nil {
			had = st.Size()
		}
		f, err := c.out.View().OpenAt(at)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return err
		}
		const most = 1 << 20
		lines, err := io.ReadAll(io.NewSectionReader(f, had, most))
		if err := errors.Join(err, f.Close()); err != nil {
			return host.Wrap(err, "read", at)
		}
		if len(lines) > 0 {
			c.out.Logged = append(c.out.Logged, LogLines{at, host.Bytes(lines)})
		}
	}
	return nil
}

// LogLines are lines that a command added to a log.
type LogLines struct {
	Path string     `json:"path"`
	Text host.Bytes `json:"text"`
}

// WriteLogs appends the lines that the command logged in the sandbox to the host's dpkg and apt logs. An undo leaves them.
func (o *Outcome) WriteLogs(h *host.Host) error {
	for _, lines := range o.Logged {
		if err := h.MayChange("write", lines.Path); err != nil {
			return err
		}
		f, err := os.OpenFile(path.Join(h.Root, lines.Path), os.O_WRONLY|os.O_APPEND|os.O_CREATE, host.DefaultFileMode)
		if errors.Is(err, fs.ErrNotExist) {
			continue // this host has no directory for that log
		}
		if err == nil {
			_, err = f.WriteString(string(lines.Text))
			err = errors.Join(err, f.Close())
		}
		if err != nil {
			return host.Wrap(err, "write", lines.Path)
		}
	}
	return nil
}

// holdPackages takes the locks of dpkg or rpm, if the command changed its database.
func (o *Outcome) holdPackages(ctx context.Context, h *host.Host) error {
	lock := dpkg.Lock
	if changeset.ChangesRPM(h, o.Paths) {
		lock = rpm.Lock
	} else if !slices.ContainsFunc(o.Paths, func(p changeset.Path) bool { return changeset.Within(string(p.Path), dpkg.Dir) }) {
		return nil
	}
	unlock, err := lock(ctx, h)
	if err == nil {
		o.unlocks = append(o.unlocks, unlock)
	}
	return err
}

// A BootError reports that a command changed a kernel or boot loader package in a copy of the host.
type BootError struct{ Package string }

func (e *BootError) Error() string {
	return fmt.Sprintf("it changes the package %s, which a copy of the host cannot make bootable; nothing was changed", host.Quoted(e.Package))
}

// Retryable returns false: the command would change the same package again.
func (*BootError) Retryable() bool { return false }

// Hint suggests running the command on the real host.
func (*BootError) Hint() string { return liveHint }

const liveHint = `run it on the real host, where golem watches it: golem try --live, or capture = "live"`

// A PackagesError reports that a command changed packages although Options.Packages is false.
type PackagesError struct{ Names []string }

func (e *PackagesError) Error() string {
	return "it changes the packages of this host; nothing was changed"
}

// Retryable returns false: the command would change the same packages again.
func (*PackagesError) Retryable() bool { return false }

// Hint shows the apt blocks that would install the packages.
func (e *PackagesError) Hint() string {
	if len(e.Names) == 0 {
		return "declare packages with apt blocks"
	}
	var b strings.Builder
	b.WriteString("declare the packages:")
	for _, name := range e.Names {
		fmt.Fprintf(&b, " apt %q {}", name)
	}
	return b.String()
}
