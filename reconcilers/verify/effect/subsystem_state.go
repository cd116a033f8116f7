package effect

import (
	"context"
	"maps"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/host/rootfs"
	"golem/reconcilers/port"
	"golem/reconcilers/system/apparmor"
	"golem/reconcilers/system/sysctl"
	"golem/reconcilers/system/systemd"
	"golem/scrolls"
)

// This file reads from the running system whether a subsystem has loaded a file. In doubt, the answer is yes, and
// the report names the log that golem could not read.

var (
	networkdNotice = pattern.Of(`(?i)configuring with /|unmanaging interface`)
	systemdNotice  = pattern.Of(`^(Reloading|Reexecuting)\.`)
)

func networkdLoadedAfter(ctx context.Context, h *host.Host, at time.Duration) bool {
	times := readLoadTimes(ctx, h, networkd, at)
	return max(times.started, times.reloaded) > at || isLoggedAfter(ctx, h, at, networkd, "_SYSTEMD_UNIT="+networkd, networkdNotice().MatchString)
}

// netplanAppliedAfter needs two signs, because a daemon-reload also generates netplan's files, and does not apply them.
func netplanAppliedAfter(ctx context.Context, h *host.Host, at time.Duration) bool {
	return isWrittenAfter(h, at, "/run/systemd/network", "/run/NetworkManager/system-connections") && networkdLoadedAfter(ctx, h, at)
}

func ifupRanAfter(_ context.Context, h *host.Host, at time.Duration) bool {
	return isWrittenAfter(h, at, "/run/network/ifstate")
}

// profileLoadedAfter relies on the kernel, which renews the time of a profile's directory when it replaces the profile.
func profileLoadedAfter(_ context.Context, h *host.Host, at time.Duration) bool {
	return isWrittenAfter(h, at, rootfs.Root(h.Root).Glob(apparmor.KernelDir+"/policy/profiles/*")...)
}

func systemdReloadedAfter(ctx context.Context, h *host.Host, at time.Duration) bool {
	return isLoggedAfter(ctx, h, at, "systemd", "_PID=1", systemdNotice().MatchString)
}

func isLoggedAfter(ctx context.Context, h *host.Host, at time.Duration, unit, source string, isNotice func(string) bool) bool {
	lines, isComplete := readJournal(ctx, h, unit, source, systemd.Since(wallTime(at)))
	return !isComplete || slices.ContainsFunc(lines, func(line logLine) bool { return line.at > at && isNotice(line.text) })
}

func isWrittenAfter(h *host.Host, at time.Duration, paths ...string) bool {
	return slices.ContainsFunc(paths, func(p string) bool {
		info, err := os.Stat(path.Join(h.Root, p))
		return err == nil && info.ModTime().After(wallTime(at))
	})
}

// bundleMatches reports whether the host trusts a certificate. If the certificate's file is gone, its link must be gone, too.
func bundleMatches(h *host.Host, file, text string) bool {
	root := rootfs.Root(h.Root)
	if text == "" {
		return root.Link("/etc/ssl/certs/"+strings.TrimSuffix(path.Base(file), ".crt")+".pem") != file
	}
	return strings.Contains(root.Read(caBundle), strings.TrimSpace(text))
}

// tmpfilesRule captures the type, path, mode and owner of a rule that creates a literal path, and not only at boot.
var tmpfilesRule = pattern.Of(`(?m)^[ \t]*([dDfFvqQpL])\+?[ \t]+(/[^\s%\\]+)(?:$|[ \t]+(\S*)[ \t]*(\S*))`)

// tmpfilesExist reports whether the paths of a file in tmpfiles.d exist, with their modes and owners.
func tmpfilesExist(h *host.Host, _, text string) bool {
	return !slices.ContainsFunc(tmpfilesRule().FindAllStringSubmatch(text, -1), func(rule []string) bool {
		var st unix.Stat_t
		if err := unix.Lstat(path.Join(h.Root, rule[2]), &st); err != nil || st.Mode&unix.S_IFMT == unix.S_IFLNK {
			return host.NoDir(err)
		}
		if mode, err := strconv.ParseUint(rule[3], 8, 12); err == nil && mode != uint64(st.Mode&0o7777) {
			return true
		}
		if rule[4] == "" || rule[4] == "-" {
			return false
		}
		uid, err := h.UserID(rule[4])
		return err == nil && uid != int(st.Uid)
	})
}

// kernelHasValues reports whether the kernel has each value of a sysctl file that no later file overrides.
func kernelHasValues(h *host.Host, file, text string) bool {
	root := rootfs.Root(h.Root)
	overridden := parametersIn(root, func(other string) bool { return path.Base(other) > path.Base(file) && root.Link(other) != file })
	for name, value := range sysctl.Parse(text) {
		if has, isKnown := kernelHas(root, name, value); isKnown && !has && overridden[name] == "" {
			return false
		}
	}
	return true
}

func kernelHas(root rootfs.Root, name, value string) (has, isKnown bool) {
	text := root.Read("/proc/sys" + path.Clean("/"+sysctl.Exchanged(name)))
	now := sysctl.Plain(text)
	return now == sysctl.KernelForm(name, value, now), text != ""
}

// parametersIn returns the values that the selected ones of the host's sysctl files set.
func parametersIn(root rootfs.Root, isSelected func(file string) bool) map[string]string {
	values := map[string]string{}
	for _, file := range slices.Concat(root.Glob("/usr/lib/sysctl.d/*.conf"), root.Glob("/etc/sysctl.d/*.conf")) {
		if isSelected(file) {
			maps.Copy(values, sysctl.Parse(root.Read(file)))
		}
	}
	return values
}

// withoutPlanned returns the text of a file in tmpfiles.d or sysctl.d without the lines that other glyphs of the run put into effect.
func withoutPlanned(w *port.World, file, text string) (rest string) {
	if host.Beneath(file, caDir) {
		return text
	}
	for line := range strings.Lines(text) {
		isPlanned := false
		if rule := tmpfilesRule().FindStringSubmatch(line); rule != nil {
			_, isPlanned = w.Planned(rule[2])
			isPlanned = isPlanned || w.CommandMentions(rule[2]) || isNamedLikeAPackage(w, rule[2])
		}
		for name := range sysctl.Parse(line) {
			isPlanned = isPlanned || w.InForce(scrolls.MakeKey("sysctl", name)) != nil
		}
		if !isPlanned {
			rest += line
		}
	}
	return rest
}

// isNamedLikeAPackage reports whether a path has the name of a package that the run installs, and that may create the path.
func isNamedLikeAPackage(w *port.World, file string) bool {
	return slices.ContainsFunc(w.Earlier, func(t *port.Turn) bool {
		return port.TraitsOfSort(t.Sort).IsPackage && strings.HasPrefix(t.Resource, path.Base(file))
	})
}
