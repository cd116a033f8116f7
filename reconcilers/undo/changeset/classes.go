package changeset

import (
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/pathclass"
)

// isLock reports whether a file looks like a lock file. The size matters: a lock holds at most a pid, unlike yarn.lock.
func isLock(at string, size int64) bool { return path.Ext(at) == ".lock" && size <= 33 } // Postfix pads its pid to 32 bytes, and ends the line

// IsSystem reports whether a path is in /etc or /usr. An undo treats an edited file there as configuration, not as
// user data.
func IsSystem(at string) bool { return Within(at, "/etc", "/usr") }

// IsState reports whether a path is in /var, where programs keep their state. It excludes /var/www, which also holds code.
func IsState(at string) bool { return Within(at, "/var") && !Within(at, "/var/www") }

// IsUnit reports whether a path is an init script, or a unit file, drop-in or link of systemd, including user units.
func IsUnit(at string) bool {
	isSystemUnit := at != host.Fstab && host.HoldsUnits(at)
	return isSystemUnit || strings.Contains(at, "/systemd/user/") || host.Beneath(at, "/etc/init.d")
}

// IsKeys reports whether a path is an authorized_keys file of ssh.
func IsKeys(at string) bool { return strings.HasPrefix(path.Base(at), "authorized_keys") }

// IsSudoers reports whether a path is part of sudo's configuration.
func IsSudoers(at string) bool { return Within(at, "/etc/sudoers", "/etc/sudoers.d") }

// IsCronJob reports whether a path is a crontab or a cron script.
func IsCronJob(at string) bool {
	return at == "/etc/crontab" || strings.HasPrefix(at, "/etc/cron.") || host.Beneath(at, "/var/spool/cron")
}

// IsStartFile reports whether shells read a path when they start.
func IsStartFile(at string) bool {
	return host.Beneath(at, "/etc/profile.d") || Within(at, "/etc/profile", "/etc/bash.bashrc", "/etc/environment", "/etc/zsh") ||
		slices.Contains([]string{".bashrc", ".bash_profile", ".bash_login", ".profile", ".zshrc", ".zshenv", ".zprofile", "config.fish"}, path.Base(at))
}

// givesRights reports whether a path grants access or runs code automatically: ssh keys, sudo rules, cron jobs and units.
func givesRights(at string) bool { return IsKeys(at) || IsSudoers(at) || IsCronJob(at) || IsUnit(at) }

// CapabilityAttr is the extended attribute that holds the capabilities of a file.
const CapabilityAttr = "security.capability"

// SetID has the setuid and setgid bits of a mode.
const SetID = 0o6000

// withoutPrivileges returns the current file, minus any setuid bit, setgid bit or capabilities that the change p
// added.
func withoutPrivileges(p *Path, now host.Node) host.Node {
	if now.Type != host.File || p.After.Type != host.File {
		return now
	}
	now.Mode &^= p.After.Mode &^ p.Before.Mode & SetID
	if p.After.Xattrs[CapabilityAttr] != nil && p.Before.Xattrs[CapabilityAttr] == nil {
		attrs := map[string][]byte{}
		for name, value := range now.Xattrs {
			if name != CapabilityAttr {
				attrs[name] = value
			}
		}
		now.Xattrs = attrs
	}
	return now
}

// isIndivisible reports whether an undo must delete a new file whole, even if somebody has added lines to it. Removing
// only the installed lines of a script or unit would leave a fragment that still runs.
func isIndivisible(p *Path) bool {
	return (p.After.Mode&0o111 != 0 && !IsKeys(string(p.Path))) || IsUnit(string(p.Path))
}

// mayBeShared reports whether people or other programs are likely to add lines to a newly created file, as they do to
// a crontab or a file in /etc.
func mayBeShared(p *Path) bool {
	at := string(p.Path)
	isMergeable := p.After.Type == host.File && p.After.Size <= maxText && !isIndivisible(p)
	isPackagedProgram := p.Package != "" && !Within(at, "/etc")
	if !isMergeable || pathclass.IsPassing(at) || isPackagedProgram {
		return false
	}
	return isSharedAnywhere(at) || Within(at, "/etc", "/usr/local/etc") || !Within(at, "/usr", "/opt", "/var/lib")
}

// isSharedAnywhere reports whether a file collects lines from several writers, whichever directory it is in. Examples
// are authorized_keys and .bashrc.
func isSharedAnywhere(at string) bool { return givesRights(at) || IsStartFile(at) || IsTable(at) }
