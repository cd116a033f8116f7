package command

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/system/systemd"
	"golem/reconcilers/undo/changeset"
)

// When golem applies or undoes a command's package changes by copying files, no maintainer scripts run on the host.
// This file does those scripts' job for programs that cannot simply be restarted, like systemd.

// reexecSystemd runs `systemctl daemon-reexec` if the changes replaced systemd's binary. Otherwise the running systemd
// would try to start services with its old libraries, which no longer exist.
func reexecSystemd(ctx context.Context, w *port.World, changes []changeset.Path) error {
	isSystemd := func(p changeset.Path) bool {
		return strings.TrimPrefix(string(p.Path), "/usr") == "/lib/systemd/systemd" && !p.Before.SameContent(p.After)
	}
	if !w.Host.Systemd() || !slices.ContainsFunc(changes, isSystemd) {
		return nil
	}
	if err := systemd.System.Change(ctx, w, "daemon-reexec"); err != nil {
		return fmt.Errorf("have systemd run its program again: %w", err)
	}
	return nil
}

// rebootAdvice returns a message that asks for a reboot if an undo changes the kernel, libc, systemd or D-Bus.
// Otherwise it returns "".
func rebootAdvice(w *port.World, undone []dpkg.Change) string {
	var names []string
	for _, c := range undone {
		isCore := slices.Contains([]string{"libc6", "systemd", "dbus"}, c.Name) && c.From != ""
		if isCore || strings.HasPrefix(c.Name, "linux-image-") {
			names = append(names, c.Name)
		}
	}
	if len(names) == 0 || !w.Host.Booted {
		return ""
	}
	return "what is running keeps the other version of " + port.SomeNames(names) + "; reboot the host afterwards"
}
