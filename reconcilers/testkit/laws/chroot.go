package laws

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// builderPrograms act on the running kernel or its services, whatever their root directory is.
var builderPrograms = []string{
	"hostname", "hostnamectl", "timedatectl", "sysctl", "modprobe", "rmmod", "mount", "umount", "swapon", "swapoff", "nft", "iptables", "ufw",
	"loginctl", "systemd-run", "docker", "podman", "kill",
}

// linkVerbs are the commands of systemctl that touch only files.
var linkVerbs = []string{"is-enabled", "enable", "disable", "mask", "unmask"}

// checkChrootSparesTheBuilder simulates a chroot. It returns an error if a kind asks or changes the running system there, or if
// a removal does not restore the host. It skips a kind that the engine may hold back, and one that has stated no port.BootRule.
func checkChrootSparesTheBuilder(b *Bench) error {
	if !slices.Contains([]port.Conduct{port.Works, port.WritesFiles, port.StartsLater}, port.TraitsOf(b.Kind.Name).Boot.NotBooted) {
		b.Logf("the law does not apply to the kind %s", b.Kind.Name)
		return nil
	}
	was, running := b.Print(), b.printRunning()
	b.World.Host.IsChroot = true
	violations := b.inspectPrograms(func(c host.Command, _ bool) error {
		touchesOnlyLinks := slices.ContainsFunc(c.Argv, func(word string) bool { return slices.Contains(linkVerbs, word) })
		if slices.Contains(builderPrograms, c.Argv[0]) || (c.Argv[0] == "systemctl" && !touchesOnlyLinks) {
			return fmt.Errorf("in a chroot, `%s` reaches the builder: check boot.IsUp", host.CommandText(c.Argv))
		}
		return nil
	})
	first := b.Turn(nil, false)
	b.Enact(first)
	if now := b.printRunning(); now != running {
		return errors.Join(fmt.Errorf("in a chroot, the builder's state changed:\nwas %s\nis  %s", running, now), violations())
	}
	b.Enact(b.Turn(first.Step.After, true))
	b.World.Forget()
	b.sweep()
	b.Same("in a chroot, the removal did not restore the host", was)
	return violations()
}

// printRunning returns a fingerprint of the directories that a chroot shares with its builder.
func (b *Bench) printRunning() string {
	return strings.Join(slices.DeleteFunc(strings.SplitAfter(b.PrintFiles(), "\n"), func(line string) bool {
		top, _, _ := strings.Cut(strings.TrimPrefix(line, "/"), "/")
		return !slices.Contains([]string{"proc", "sys", "run"}, top)
	}), "")
}
