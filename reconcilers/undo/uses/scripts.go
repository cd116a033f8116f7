package uses

import (
	"cmp"
	"os"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
)

// These limit how much golem reads of each shell script, and how many scripts it reads for one unit or crontab.
const (
	maxScriptSize = 128 << 10
	maxScripts    = 64
	maxValueSize  = 128 // the longest value of a shell variable that golem expands
)

func isShell(program string) bool {
	return slices.Contains([]string{"sh", "bash", "dash", "ksh", "zsh", ".", "source"}, path.Base(program))
}

// scriptArgument returns the file that a command like "sh -e job.sh" runs in dir; "" for any other command.
func scriptArgument(dir string, argv []string) string {
	at := 1 + slices.IndexFunc(argv[1:], func(word string) bool { return !strings.HasPrefix(word, "-") })
	switch {
	case !isShell(argv[0]) || at == 0 || argv[at-1] == "-c":
		return ""
	case path.IsAbs(argv[at]):
		return argv[at]
	}
	return path.Join(dir, argv[at])
}

// inScript searches a shell script, run by a unit or cron job, for uses of the paths being removed. If the job and all
// scripts up to this one predate those paths (f.Since), they worked without them, so nothing is reported. Packaged
// scripts are skipped, because apt knows their dependencies.
func (f *finder) inScript(u Use, script string) {
	_, at := f.resolve(script)
	read := f.scripts[u.Who]
	if isPackaged(at) || slices.Contains(read, at) || len(read) == maxScripts {
		return
	}
	f.scripts[u.Who] = append(read, at)
	inner := *f
	inner.isOldJob = f.isOldJob && !f.isWrittenSince(at)
	inner.isMuted, inner.script = inner.isOldJob, host.Quoted(script)
	var lines []string
	variables := map[string]string{}
	for line := range settings(f.head(script, maxScriptSize)) {
		line, _, _ = strings.Cut(line, " #")
		line = os.Expand(line, func(name string) string { return cmp.Or(variables[name], "$"+name) })
		if name, value, isSet := strings.Cut(line, "="); isSet && len(value) <= maxValueSize {
			variables[name] = strings.Trim(value, `"'`)
		}
		lines = append(lines, line)
	}
	inner.inCommand(u, strings.Join(lines, ";"))
}

// inJob searches a unit file, a crontab or a script in a directory like cron.daily for commands that use the paths
// being removed. It returns false if the file must also be searched as ordinary configuration.
func (f *finder) inJob(at string) bool {
	job, u := *f, Use{Way: Named, Who: host.Quoted(at), File: at}
	job.isOldJob = !f.isWrittenSince(at)
	job.isMuted = job.isOldJob && !host.Beneath(at, ownUnitDir) // units in /etc/systemd/system count even if they predate the paths being removed
	switch {
	case within(at, host.UnitDirs):
		job.inUnit(at)
	case isCrontab(at):
		for line := range settings(f.read(at)) {
			_, command := cronJob(at, line)
			job.inCommand(u, command)
		}
	case strings.HasPrefix(at, "/etc/cron.") && !f.willBeRemoved(at):
		job.inProgram(u, at)
		return false // a script in any language may name paths
	default:
		return false
	}
	return true
}

// isWrittenSince reports whether a file was written after v.Since, or will be written by this run.
func (v *view) isWrittenSince(at string) bool {
	if n, changes := v.w.Planned(at); changes {
		return n.Mtime == 0 || n.Mtime >= v.Since
	}
	return v.lstat(at).Mtime >= v.Since
}
