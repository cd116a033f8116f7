package capture

import (
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/undo/watch"
)

// An overlay does not record which process wrote a file. So golem makes apt log when its hooks start and end, and
// attributes a file to the hooks if it was only written during those periods.
const (
	hookConfig = "/dev/golem-apt.conf"
	hookLog    = "/dev/golem-apt.log"
)

// A period is a span of time, in nanoseconds.
type period struct {
	Start int64 `json:"Start"`
	End   int64 `json:"End"`
}

// placeHookConfig adds apt hooks that log the time before and after the host's own hooks. The "start" hooks run first,
// because apt reads this file before the host's configuration. The "end" hooks run last, because apt applies settings
// with the prefix "Binary::" after all others.
func (m *mounter) placeHookConfig() error {
	const logTime = `%sDPkg::%s:: "date +%s=%%s%%N 2>/dev/null >>%s && sleep 0.01 || true";` + "\n" // sleep, because file timestamps use a coarser clock
	var text []byte
	for _, list := range []string{"Pre-Invoke", "Post-Invoke"} {
		text = fmt.Appendf(text, logTime, "", list, "start", hookLog)
		text = fmt.Appendf(text, logTime, "Binary::apt::", list, "end", hookLog)
		text = fmt.Appendf(text, logTime, "Binary::apt-get::", list, "end", hookLog)
	}
	return errors.Join(os.WriteFile(m.all+hookConfig, text, 0o644), os.Chmod(m.all+hookConfig, 0o644))
}

// withHookConfig sets APT_CONFIG to hookConfig, unless env already sets that variable.
func withHookConfig(env []string) []string {
	if _, err := os.Lstat(hookConfig); err != nil || !isDir("/etc/apt") {
		return env
	}
	return append([]string{"APT_CONFIG=" + hookConfig}, env...)
}

// readHookPeriods parses hookLog, and returns the period of each completed run of apt's hooks.
func readHookPeriods() (all []period) {
	text, _ := os.ReadFile(hookLog) // missing unless apt ran dpkg
	var start int64
	for line := range strings.FieldsSeq(string(text)) {
		event, number, _ := strings.Cut(line, "=")
		switch at, err := strconv.ParseInt(number, 10, 64); {
		case err == nil && event == "start":
			start = at
		case err == nil && start != 0:
			all, start = append(all, period{start, at}), 0
		}
	}
	return all
}

// isWrittenByHook reports whether a path was both first and last written while apt's hooks ran.
func (c *comparison) isWrittenByHook(layer int, rel string) bool {
	periods, upper := c.out.cage.last.HookPeriods, c.out.cage.uppers[layer]
	isDuringHook := func(at int64) bool {
		return slices.ContainsFunc(periods, func(p period) bool { return p.Start <= at && at <= p.End })
	}
	var st unix.Stat_t
	if len(periods) == 0 || unix.Lstat(path.Join(upper.Root, rel), &st) != nil {
		return false
	}
	return isDuringHook(st.Ctim.Nano()) && isDuringHook(watch.Born(upper, rel))
}

// hookPaths returns the changed paths that the host's apt hooks wrote, sorted.
func (c *comparison) hookPaths() (all []host.Bytes) {
	if len(c.byHook) == 0 {
		return nil
	}
	changes := make([]watch.Change, len(c.out.Paths))
	for i, p := range c.out.Paths {
		at := string(p.Path)
		changes[i] = watch.Change{Path: at, Before: p.Before}
		if c.byHook[at] && p.Package == "" && c.earlier[at] == nil {
			changes[i].Author = watch.HookAuthor
		}
	}
	_, hooks := watch.SplitHooks(changes)
	for _, change := range hooks {
		all = append(all, host.Bytes(change.Path))
	}
	slices.Sort(all)
	return all
}
