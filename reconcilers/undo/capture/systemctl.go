package capture

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/system/systemd"
)

// A call is one command line of systemctl.
type call struct {
	verb  string
	names []string
	// options has the values of each option, by its long name.
	options map[string][]string
	args    []string // all arguments except --now
}

// valued maps the options of systemctl that take a value to their long names.
var valued = map[string]string{
	"-p": "--property", "-P": "-P", "-t": "--type", "-n": "--lines", "-o": "--output", "-s": "--signal", "-H": "--host", "-M": "--machine",
	"--property": "--property", "--type": "--type", "--state": "--state", "--lines": "--lines", "--output": "--output", "--signal": "--signal",
	"--root": "--root", "--job-mode": "--job-mode", "--preset-mode": "--preset-mode", "--kill-whom": "--kill-whom", "--kill-who": "--kill-who",
}

func parseCall(args []string) call {
	c := call{options: map[string][]string{}, args: slices.DeleteFunc(slices.Clone(args), func(arg string) bool { return arg == "--now" })}
	var words []string
	for i := 0; i < len(args); i++ {
		name, value, joined := strings.Cut(args[i], "=")
		if !strings.HasPrefix(name, "--") && len(args[i]) > 2 && valued[args[i][:2]] != "" {
			name, value, joined = args[i][:2], args[i][2:], true
		}
		switch {
		case args[i] == "--":
			words, i = append(words, args[i+1:]...), len(args)
		case !strings.HasPrefix(args[i], "-"):
			words = append(words, args[i])
		case valued[name] != "" && !joined && i+1 < len(args):
			i++
			c.options[valued[name]] = append(c.options[valued[name]], strings.Split(args[i], ",")...)
		default:
			name = cmp.Or(valued[name], name)
			c.options[name] = append(c.options[name], strings.Split(value, ",")...)
		}
	}
	if len(words) > 0 {
		c.verb, c.names = words[0], words[1:]
	}
	return c
}

func (c call) has(options ...string) bool {
	return slices.ContainsFunc(options, func(name string) bool { return c.options[name] != nil })
}

// say prints an answer, unless the call is quiet.
func (c call) say(text string) {
	if !c.has("-q", "--quiet") {
		fmt.Fprintln(os.Stdout, text)
	}
}

// A manager simulates systemd for the shim. It combines a snapshot of the host's units with the command's calls so far.
type manager struct {
	shimState
	fates map[string]*unitFate
}

// A shimState is the snapshot of the host's units that the systemctl shim reads.
type shimState struct {
	hostUnits
	// Stopped lists running units to report as stopped. They belong to the command's previous version, which is being undone.
	Stopped []string `json:"Stopped"`
}

// The exit codes of systemctl.
const (
	exitFailed    = 1
	exitInactive  = 3
	exitNoUnit    = 4
	exitNotLoaded = 5
)

// neverDone lists the systemctl verbs that golem records, but never replays on the host.
var neverDone = []string{"kill", "isolate", "reboot", "soft-reboot", "kexec", "poweroff", "halt", "suspend", "hibernate", "rescue", "emergency", "set-property"}

// systemctl is the shim's main function. It returns the exit code.
func systemctl(args []string) int {
	c, m := parseCall(args), manager{}
	data, err := os.ReadFile(unitState)
	if err == nil {
		err = json.Unmarshal(data, &m.shimState)
	}
	if err != nil {
		return failed(exitFailed, "Failed to read the state of systemd: %v", err)
	}
	m.fates = m.replay(unitCalls(), m.Stopped)
	if c.has("--user", "--global", "--root", "--host", "--machine", "--version", "--help") || m.System == "" {
		return passOn(c.args)
	}
	switch {
	case slices.Contains(unitVerbs, c.verb):
		return m.change(c.verb, c.names)
	case slices.Contains(neverDone, c.verb):
		return acceptCall(append([]string{c.verb}, c.names...)...)
	}
	if answer := m.answers()[c.verb]; answer != nil {
		return answer(c)
	}
	code := passOn(c.args)
	verb := map[string]string{"enable": "start", "reenable": "try-restart", "disable": "stop", "mask": "stop"}[c.verb]
	if code == 0 && verb != "" && c.has("--now") {
		return m.change(verb, c.names)
	}
	return code
}

func failed(code int, format string, args ...any) int {
	fmt.Fprintf(os.Stderr, format+"\n", args...)
	return code
}

func acceptCall(words ...string) int {
	if err := logCall(words...); err != nil {
		return failed(exitFailed, "Failed to %s: %v", strings.Join(words, " "), err)
	}
	return 0
}

// realCommand returns a call of the real systemctl in offline mode, where it only works on files.
func realCommand(args ...string) *exec.Cmd {
	cmd := exec.Command(realSystemctl(""), args...)
	cmd.Args[0], cmd.Env = "systemctl", append(os.Environ(), "SYSTEMD_OFFLINE=1")
	return cmd
}

func passOn(args []string) int {
	cmd := realCommand(args...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	if err := cmd.Run(); cmd.ProcessState == nil {
		return failed(exitFailed, "%v", err)
	}
	return cmd.ProcessState.ExitCode()
}

// ids expands unit names and glob patterns to unit IDs.
func (m manager) ids(names []string) []string {
	var all []string
	for _, name := range names {
		if !strings.ContainsAny(name, "*?[") {
			all = append(all, m.idOf(path.Base(name))) // systemctl enable also accepts a unit file's path
			continue
		}
		for _, id := range m.loaded() {
			if ok, _ := path.Match(name, id); ok {
				all = append(all, id)
			}
		}
	}
	return all
}

func (m manager) loaded() []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.AppendSeq(slices.Collect(maps.Keys(m.Units)), maps.Keys(m.fates)))))
}

// change records a call that starts, stops or reloads units. It fails like systemctl if systemd would refuse the call.
func (m manager) change(verb string, names []string) int {
	for _, id := range m.ids(names) {
		u := m.unit(id)
		switch runs := systemd.IsUp(u["ActiveState"]); {
		case u["LoadState"] == "not-found" && !runs && verb == "stop":
			return failed(exitNotLoaded, "Failed to stop %s: Unit %[1]s not loaded.", id)
		case u["LoadState"] == "not-found" && !runs:
			return failed(exitNotLoaded, "Failed to %s %s: Unit %[2]s not found.", verb, id)
		case u["LoadState"] == "masked" && verb != "stop":
			return failed(exitFailed, "Failed to %s %s: Unit %[2]s is masked.", verb, id)
		case verb == "reload" && !runs:
			return failed(exitFailed, "%s is not active, cannot reload.", id)
		}
		does := verb
		if u["CanReload"] != "yes" {
			does = cmp.Or(map[string]string{"reload-or-restart": "restart", "try-reload-or-restart": "try-restart", "force-reload": "try-restart"}[verb], verb)
		}
		if code := acceptCall(does, id); code != 0 {
			return code
		}
	}
	return 0
}

// fileOf returns the path of a unit's file or init script in the sandbox, or "".
func fileOf(id string) string {
	for _, name := range []string{id, systemd.TemplateOf(id)} {
		for _, dir := range host.UnitDirs {
			if at, err := filepath.EvalSymlinks(path.Join(dir, name)); err == nil && name != "" {
				return at
			}
		}
	}
	script := "/etc/init.d/" + strings.TrimSuffix(id, ".service")
	if _, err := os.Stat(script); err == nil {
		return script
	}
	return ""
}

// unit returns a unit's properties from the host's snapshot, updated for the sandbox's files and the calls so far.
func (m manager) unit(id string) map[string]string {
	u := map[string]string{
		"Id": id, "Names": id, "Description": id, "LoadState": "not-found", "ActiveState": "inactive", "SubState": "dead", "MainPID": "0",
		"CanReload": "no", "FragmentPath": "", "Result": "success", "NeedDaemonReload": "no", "CanStart": "yes",
	}
	maps.Copy(u, m.Units[id])
	switch file := fileOf(id); {
	case file == os.DevNull:
		u["LoadState"] = "masked"
	case file != "":
		text, _ := os.ReadFile(file) // an unreadable file leaves CanReload as it is
		u["LoadState"], u["FragmentPath"] = "loaded", file
		if strings.Contains(string(text), "ExecReload") || strings.Contains(string(text), "Type=notify-reload") || strings.HasPrefix(file, "/etc/init.d/") {
			u["CanReload"] = "yes"
		}
	case slices.Contains([]string{"mount", "swap", "slice"}, systemd.Suffix(id)):
		u["LoadState"] = "loaded" // these units need no file
	case !strings.HasPrefix(u["FragmentPath"], "/run/") && u["FragmentPath"] != "":
		u["LoadState"], u["FragmentPath"] = "not-found", ""
	}
	f := m.fates[id]
	runsAfterCalls := f != nil && f.runs
	switch {
	case runsAfterCalls && (f.restarted || !m.runs(id)):
		u["ActiveState"], u["SubState"], u["Result"] = "active", "running", "success"
	case f != nil && !f.runs && m.runs(id), f == nil && slices.Contains(m.Stopped, id):
		u["ActiveState"], u["SubState"], u["MainPID"] = "inactive", "dead", "0"
	}
	return u
}
