package capture

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/host/linux"
	"golem/reconcilers/host/selinux"
)

// selinuxQueries lists the files of selinuxfs to which a program writes only to ask the kernel a question.
var selinuxQueries = []string{"access", "context", "create", "member", "relabel", "user", "validatetrans"}

// bindSELinux shows selinuxfs in the sandbox. Programs set no labels if that mount is read-only. So only its entries are, through
// which a command could change the host's mode, booleans or policy.
func (m *mounter) bindSELinux(one mounted) error {
	at := m.all + one.at
	if err := linux.Mount(m.Root+one.at, at, "", linux.MS_BIND, ""); err != nil {
		return fmt.Errorf("show %s: %w", one.at, err)
	}
	entries, err := os.ReadDir(at)
	if err != nil {
		return fmt.Errorf("protect %s: %w", one.at, err)
	}
	for _, entry := range entries {
		if slices.Contains(selinuxQueries, entry.Name()) {
			continue
		}
		if err := m.bindReadOnly(mounted{at: filepath.Join(one.at, entry.Name()), flags: one.flags}); err != nil {
			return err
		}
	}
	return nil
}

// correctLabels corrects the SELinux labels of the changed paths in target, which is the host or the command's copy of it.
func (o *Outcome) correctLabels(h, target *host.Host) error {
	if !selinux.IsEnabled(h) {
		return nil
	}
	changes := make([]selinux.Change, len(o.Paths))
	for i := range o.Paths {
		p := &o.Paths[i]
		changes[i] = selinux.Change{Path: string(p.Path), Before: p.Before, After: &p.After}
	}
	return selinux.CorrectCommand(h, target, changes)
}
