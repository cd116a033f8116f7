package effect

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/host/rootfs"
	"golem/reconcilers/port"
	"golem/reconcilers/system/configtest"
	"golem/reconcilers/system/sysctl"
	"golem/scrolls"
)

// This file finds settings of the base system that their reader accepts, but that do not do what they say.

const hostnameFile, zoneFile = "/etc/hostname", "/etc/localtime"

var (
	limitsFile = pattern.Of(`^/etc/security/limits(\.d/[^/]+)?\.conf$`)
	limitItems = strings.Fields(`core data fsize memlock nofile rss stack cpu nproc as maxlogins maxsyslogins nonewprivs
		priority locks sigpending msgqueue nice rtprio rttime chroot`)

	// beforePercent captures a job up to its first unescaped "%". cron makes the rest the command's standard input.
	beforePercent = pattern.Of(`^((?:[^\\%]|\\.)*)%`)
	// harmlessCut matches a job that is cut in a comment, or after a whole command that reads its standard input.
	harmlessCut = pattern.Of(`\s#[^"']*$|[\s/](mailx?|sendmail|mutt|wall|cat|tee|psql|mysql)(\s([^"'(|;&` + "`" + `]|"[^"]*"|'[^']*')*)?$`)

	// resolvesOwnName matches an nsswitch.conf with a module that knows the host's name without /etc/hosts.
	resolvesOwnName = pattern.Of(`(?m)^hosts:.*\b(myhostname|resolve)\b`)
)

// A mistake is a file's fault in one or two sentences. The zero value stands for none.
type mistake struct {
	text      string
	isCertain bool
	cure      string // the lines for the file's block, if golem knows them
}

func certain(text string) mistake { return mistake{text: text, isCertain: true} }

// mistakeIn returns the mistake in a file that the run writes.
func (l *timeline) mistakeIn(w *port.World, file written) mistake {
	switch {
	case sysctlFile().MatchString(file.path) && w.Host.IsUp():
		return mistake{text: l.keptParameters(w, file.path)}
	case !file.isDeclared:
		return mistake{}
	case file.path == "/etc/hosts":
		return certain(l.cloudInitMistake(w))
	case file.path == zoneFile && w.Host.Booted:
		return certain(zoneMistake(w, file.target, l.mayGainFiles))
	case file.path == hostnameFile && w.Host.Booted:
		return mistake{text: l.hostnameMistake(strings.TrimSpace(file.text))}
	}
	found := mistakeInText(file.path, file.text)
	if !l.isRun && found.text != "" { // an edit of another line is not refused for a mistake that the file has already
		isOld := mistakeInText(file.path, rootfs.Root(w.Host.Root).Read(file.path)) == found
		found.isCertain = !isOld || file.key.Kind() == "file"
	}
	return found
}

// mistakeInText returns the mistake that a file's text shows by itself.
func mistakeInText(file, text string) mistake {
	switch {
	case isCrontab(file):
		return certain(percentMistake(text))
	case limitsFile().MatchString(file):
		return certain(limitsMistake(text))
	}
	return mistake{}
}

func isCrontab(file string) bool {
	return file == "/etc/crontab" || path.Dir(file) == "/etc/cron.d" || path.Dir(file) == configtest.CrontabDir
}

func percentMistake(text string) string {
	for number, job := range configtest.CronJobs(text) {
		if cut := beforePercent().FindStringSubmatch(job); cut != nil && !harmlessCut().MatchString(cut[1]) {
			return fmt.Sprintf(`cron ends the command in line %d at its first "%%". Write "\%%" in the file.`, number)
		}
	}
	return ""
}

func limitsMistake(text string) string {
	for i, line := range strings.Split(text, "\n") {
		line, _, _ = strings.Cut(strings.ToLower(line), "#")
		fields, fault := strings.Fields(line), ""
		liftsAllLimits := len(fields) == 2 && fields[1] == "-"
		switch {
		case len(fields) == 0 || liftsAllLimits:
			continue
		case len(fields) < 4:
			fault = "it needs a domain, a type, an item and a value"
		case !slices.Contains([]string{"soft", "hard", "-"}, fields[1]):
			fault = `its type must be soft, hard or "-"`
		case !slices.Contains(limitItems, fields[2]):
			fault = fmt.Sprintf("limits.conf(5) has no item %.30q", fields[2])
		default:
			continue
		}
		return fmt.Sprintf("pam_limits ignores line %d: %s.", i+1, fault)
	}
	return ""
}

func zoneMistake(w *port.World, target string, mayGainFiles bool) string {
	if !path.IsAbs(target) {
		target = path.Join("/etc", target)
	}
	root := rootfs.Root(w.Host.Root)
	_, isPlanned := w.Planned(target)
	mayBeInstalled := mayGainFiles && root.Lacks(path.Dir(target))
	if !root.Lacks(target) || isPlanned || mayBeInstalled {
		return ""
	}
	return host.Quoted(target) + " does not exist, so the host uses UTC. timedatectl list-timezones shows the zones of the package tzdata."
}

func (l *timeline) hostnameMistake(name string) string {
	hosts := l.textAfter("/etc/hosts")
	hasStubResolver := strings.Contains(l.textAfter("/etc/resolv.conf"), "nameserver 127.0.0.53")
	isResolved := hasStubResolver || resolvesOwnName().MatchString(l.textAfter("/etc/nsswitch.conf"))
	if len(strings.Fields(name)) != 1 || hosts == "" || isResolved {
		return ""
	}
	for line := range strings.Lines(strings.ToLower(hosts)) {
		if entry, _, _ := strings.Cut(line, "#"); slices.Contains(strings.Fields(entry), strings.ToLower(name)) {
			return ""
		}
	}
	return fmt.Sprintf(`/etc/hosts lacks %s. Unless DNS knows that name, sudo says "unable to resolve host". `+
		`Declare the line "127.0.1.1 %[1]s" in /etc/hosts.`, name)
}

// keptParameters warns of the values that the run removes from a sysctl file. No command makes the kernel forget them.
func (l *timeline) keptParameters(w *port.World, file string) string {
	root, before := rootfs.Root(w.Host.Root), sysctl.Parse(l.sysctlBefore[file])
	after := parametersIn(root, func(other string) bool { return l.lastWritten(root.Real(other)) == nil })
	for _, other := range l.written {
		if sysctlFile().MatchString(other.path) {
			maps.Copy(after, sysctl.Parse(l.textAfter(other.path)))
		}
	}
	kept := slices.DeleteFunc(slices.Sorted(maps.Keys(before)), func(name string) bool {
		has, isKnown := kernelHas(root, name, before[name])
		isStillSet := after[name] != "" || w.InForce(scrolls.MakeKey("sysctl", name)) != nil
		return !has || !isKnown || isStillSet
	})
	if len(kept) == 0 {
		return ""
	}
	return fmt.Sprintf("The kernel keeps the removed value of %s until the next boot. Only a sysctl block restores the original.",
		andMore(kept[0], len(kept)))
}
