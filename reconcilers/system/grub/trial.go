package grub

import (
	"fmt"
	"path"
	"strings"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/system/systemd"
)

// In a trial, GRUB boots the new kernel (the menu's first entry) once, and falls back to the old kernel on the next boot.
// A trial uses only golem's own files. They have no effect without custom.cfg, so that is written last and removed first.

const (
	// customFile is read at the end of Debian's menu.
	customFile = Dir + "/custom.cfg"
	// trialFile holds the GRUB variables for booting a new kernel once. golem does not use grubenv for them, because
	// grub-editenv truncates that file as it writes.
	trialFile = Dir + "/golem.env"

	emergencyUnit  = systemd.Dir + "/golem-kernel-trial.service"
	emergencyWants = systemd.Dir + "/emergency.target.wants"

	madeByGolem = "# Made by golem --reboot"
)

// The variable names in golem.env, and the states of a new kernel's one-time test boot.
const (
	stateVariable, newVariable, oldVariable = "golem_trial", "golem_new", "golem_old"

	pending  = "pending"
	begun    = "begun"    // GRUB sets this just before it boots the new kernel
	unusable = "unusable" // GRUB ignored the request to test the new kernel
)

// trialArguments are kernel arguments that reboot the host after a panic, or after a failure in initramfs-tools or dracut.
const trialArguments = " panic=10 rd.shell=0 rd.emergency=reboot golem.trial"

// customText is the format of a custom.cfg that boots a new kernel once. Its arguments are the new kernel's boot
// commands, and the menu id of the old kernel, which becomes the default. If that id is gone, GRUB boots its first entry.
// GRUB saves the attempt first, so no kernel is tried twice. A choice by grub-reboot, which sets boot_once, wins.
const customText = madeByGolem + `. Delete this file to have GRUB boot its first entry again.
menuentry 'The new kernel, once' --id golem-trial {
%s	boot
	reboot
}
if [ -z "$boot_once" ]; then
	set default='%s'
	if [ -s "$prefix/golem.env" ]; then load_env -f "$prefix/golem.env" golem_trial; fi
	if [ "$golem_trial" = pending ]; then
		set golem_trial=begun
		if save_env -f "$prefix/golem.env" golem_trial; then set default=golem-trial; fi
	fi
fi
`

// emergencyText is a unit that reboots the host if a trial ends in emergency mode. It first waits for fsck and for passphrase
// prompts. It does not call golem, whose copy may be on a disk that is not mounted.
const emergencyText = madeByGolem + `, which removes it after the boot.
[Unit]
Description=Reboot to the old kernel, because the new one ended in emergency mode
DefaultDependencies=no
ConditionKernelCommandLine=golem.trial
After=emergency.target

[Service]
ExecStart=/bin/sh -c 'while systemctl list-units --no-legend --state=activating "systemd-fsck*" "systemd-cryptsetup@*" | grep -q . || \
	ls /run/systemd/ask-password | grep -q ^ask; do sleep 2; done; systemctl reboot || systemctl reboot --force'
`

// hasBegun reports whether GRUB has used its one attempt to boot the new kernel, so that the next boot uses the old
// kernel.
func (l *Loader) hasBegun() bool { return l.isCustomized && l.trial[stateVariable] == begun }

// FirstHasFailed reports whether the menu's first kernel failed its trial boot, so that GRUB still defaults to the
// running kernel. A kernel that was reinstalled since then does not count as failed.
func (l *Loader) FirstHasFailed() bool {
	wasTried := l.hasBegun() && l.trial[newVariable] == l.First && l.trial[oldVariable] == l.Running
	return wasTried && l.changeTime("/boot/vmlinuz-"+l.First) <= l.changeTime(customFile)
}

// changeTime returns the ctime of a file, since dpkg keeps a package's mtime; 0 for a missing file.
func (l *Loader) changeTime(file string) int64 {
	var st unix.Stat_t
	if err := unix.Stat(l.root.Path(file), &st); err != nil {
		return 0
	}
	return st.Ctim.Nano()
}

// Next returns the kernel that will boot once Prepare has run, or "" if unknown. isTrial means that GRUB boots it only
// once, and then falls back to the old kernel.
func (l *Loader) Next() (kernel string, isTrial bool) {
	if l.FirstHasFailed() {
		return l.Running, false
	}
	return l.First, l.NoTrial == "" && l.First != l.Running
}

// Prepare configures GRUB to boot the kernel that Next returns, as a one-time trial if possible.
func (l *Loader) Prepare() error {
	if l.FirstHasFailed() {
		return nil
	}
	if _, isTrial := l.Next(); !isTrial {
		return l.removeDefault()
	}
	if err := l.beginTrial(); err != nil {
		return fmt.Errorf("set up the trial of kernel %s: %w", l.First, err)
	}
	return nil
}

func (l *Loader) beginTrial() error {
	if err := systemd.WriteFile(l.host, emergencyUnit, emergencyText); err != nil {
		return err
	}
	if err := systemd.RestoreLink(l.host, l.emergencyLink(), nil); err != nil {
		return err
	}
	if err := l.writeState(pending); err != nil {
		return err
	}
	var commands strings.Builder
	for _, line := range l.menu.entries[0].lines {
		if command, _ := splitCommand(line); command == "linux" {
			line += trialArguments
		}
		commands.WriteString("\t" + line + "\n")
	}
	return l.write(customFile, fmt.Sprintf(customText, commands.String(), l.menu.idOf(l.Running)))
}

// SkippedTrial reports, after the reboot, whether GRUB ignored the request to boot the new kernel once.
func (l *Loader) SkippedTrial() bool {
	state := l.trial[stateVariable]
	return state == unusable || (state == pending && l.isCustomized)
}

// GiveUpTrials records that one-time test boots do not work on this host, and that the new kernel still needs a reboot.
func (l *Loader) GiveUpTrials() error {
	if err := l.writeState(unusable); err != nil {
		return err
	}
	const flag = "/run/reboot-required"
	if !l.root.Lacks(flag) {
		return nil
	}
	return systemd.WriteFile(l.host, flag, "")
}

// EndTrial cleans up after the test boot of a new kernel. If that kernel was tried but is not running, or hasFailed is
// true, the old kernel stays GRUB's default, and EndTrial returns its release.
func (l *Loader) EndTrial(hasFailed bool) (keptDefault string, err error) {
	old := l.trial[oldVariable]
	isUnproved := l.First != old && (hasFailed || l.First != l.Running)
	if l.hasBegun() && isUnproved {
		return old, l.removeEmergencyUnit()
	}
	if err := l.removeDefault(); err != nil {
		return "", err
	}
	return "", l.removeEmergencyUnit()
}

// removeDefault makes GRUB boot its first entry again.
func (l *Loader) removeDefault() error {
	state := l.trial[stateVariable]
	wasInterrupted := state == pending && l.lacksCustomFile() // customFile may then exist under its temporary name
	if l.isCustomized || wasInterrupted {
		if err := l.remove(customFile); err != nil {
			return err
		}
	}
	if state == "" || state == unusable {
		return nil
	}
	return l.remove(trialFile)
}

func (l *Loader) removeEmergencyUnit() error {
	if l.root.Lacks(emergencyUnit) {
		return nil
	}
	if err := systemd.RemoveLink(l.host, l.emergencyLink()); err != nil {
		return err
	}
	if err := systemd.RemoveEmptyDir(l.host, emergencyWants); err != nil {
		return err
	}
	return systemd.RemoveFile(l.host, emergencyUnit)
}

func (l *Loader) emergencyLink() systemd.Link {
	return systemd.Link{
		Path: emergencyWants + "/" + path.Base(emergencyUnit),
		Node: host.Node{Type: host.Link, Mode: 0o777, UID: l.host.UID, GID: l.host.GID, Target: emergencyUnit},
	}
}

func (l *Loader) writeState(state string) error {
	const blockSize = 1024
	text := fmt.Sprintf("# GRUB Environment Block\n%s=%s\n%s=%s\n%s=%s\n", stateVariable, state, newVariable, l.First, oldVariable, l.Running)
	return l.write(trialFile, text+strings.Repeat("#", blockSize-len(text)))
}

func (l *Loader) write(file, text string) error {
	if err := systemd.WriteFile(l.host, l.realPath(file), text); err != nil {
		return err
	}
	return Sync(l.host)
}

func (l *Loader) remove(file string) error {
	if err := systemd.RemoveFile(l.host, l.realPath(file)); err != nil {
		return err
	}
	return Sync(l.host)
}

func (l *Loader) realPath(file string) string { return path.Join(l.root.Real(Dir), path.Base(file)) }

// Sync makes changes visible to GRUB after a power cut. An fsync may reach only the file system's journal, which GRUB does not read.
func Sync(h *host.Host) error {
	h.MarkUnsynced()
	return h.Sync()
}
