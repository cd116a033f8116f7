package process

import (
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/shell"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
	"golem/scrolls"
)

// bundleDir holds the files that process glyphs install through their bundle argument, like scripts.
const bundleDir = "/usr/local/lib/golem"

// A plan holds the files and the unit state that a process glyph declares. It is empty for a removed process.
type plan struct {
	paths map[string]host.Node // the desired files and links, by path
	// main is the unit that runs if the process is declared running: the timer, or the
	// service of a process without one.
	main    string
	timed   bool
	running bool
	// startsLater is true if the host is not booted, so that golem starts nothing.
	startsLater bool
}

func timerOf(name string) string { return name + ".timer" }

func planOf(g *scrolls.Glyph) plan {
	args := argumentsOf(g.Attrs)
	name := args.name
	p := plan{paths: map[string]host.Node{}, main: port.ServiceOf(name), running: args.state != "stopped"}
	own := func(n host.Node, mode int) host.Node {
		n.Mode, n.UID, n.GID = mode, 0, 0
		return n
	}
	p.paths[systemd.Dir+"/"+p.main] = own(host.FileNode([]byte(serviceText(g))), 0o644)
	if hidden := hiddenEnv(g); hidden != "" {
		p.paths[envFile(name)] = own(host.FileNode([]byte(hidden)), 0o600)
	}
	for file, node := range bundleFiles(g) {
		p.paths[path.Join(bundleDir, name, file)] = own(node, node.Mode)
	}
	target := "multi-user.target"
	if args.hasSchedule {
		p.main, p.timed, target = timerOf(name), true, "timers.target"
		p.paths[systemd.Dir+"/"+p.main] = own(host.FileNode([]byte(timerText(name, args.schedule))), 0o644)
	}
	if args.enabled {
		link := host.Node{Type: host.Link, Target: host.Bytes(systemd.Dir + "/" + p.main), UID: 0, GID: 0}
		p.paths[systemd.Dir+"/"+target+".wants/"+p.main] = link
	}
	return p
}

// adaptTo leaves the start to the boot on a host that is not booted. In a file tree, the files belong to golem's user.
func (p *plan) adaptTo(h *host.Host) {
	p.startsLater = !h.IsUp()
	if h.BootState() != host.FileTree {
		return
	}
	for at, n := range p.paths {
		n.UID, n.GID = h.UID, h.GID
		p.paths[at] = n
	}
}

// pathsOf lists the paths that a process needs as long as it is declared.
func pathsOf(g *scrolls.Glyph) []string {
	p := planOf(g)
	paths := slices.Collect(maps.Keys(p.paths))
	if p.timed {
		paths = append(paths, stampOf(argumentsOf(g.Attrs).name))
	}
	slices.Sort(paths)
	return paths
}

// renderUnits implements port.Kind.Renders.
func renderUnits(g *scrolls.Glyph) map[string]host.Node {
	if len(argumentsOf(g.Attrs).command) == 0 {
		return nil
	}
	if token, ok := g.Attrs["settings"].(string); ok { // one line stands for all settings
		g.Attrs["settings"] = map[string]any{token: token}
	}
	units := planOf(g).paths
	maps.DeleteFunc(units, func(p string, n host.Node) bool { return n.Type != host.File || !isUnitFile(p) })
	return units
}

// stampOf returns the file in which systemd records a persistent timer's last run (systemd.timer(5)).
func stampOf(name string) string { return systemd.StampOf(timerOf(name)) }

func envFile(name string) string { return bundleDir + "/" + name + ".env" }

// bundleFiles returns the bundle's files by name, each with its content or a reference to it. Executables get mode 0755.
func bundleFiles(g *scrolls.Glyph) map[string]host.Node {
	files := map[string]host.Node{}
	args := argumentsOf(g.Attrs)
	for name, value := range args.bundle {
		var n host.Node
		exec := len(args.command) > 0 && !args.isLine && path.Clean(args.command[0]) == name
		switch v := value.(type) {
		case string:
			n = host.FileNode([]byte(v))
			exec = exec || strings.HasPrefix(v, "#!")
		case map[string]any:
			n = host.FileNode(nil)
			n.Data = nil
			n.Hash, _ = v["sha256"].(string)
			if size, ok := v["size"].(json.Number); ok {
				n.Size, _ = size.Int64()
			}
			if n.Local = g.Files["bundle/"+name]; n.Local == "" {
				n.Blob = n.Hash // the glyph is from the journal, which has the bytes
			}
			if n.Size == 0 {
				n.Data = []byte{}
			}
			marked, _ := v["exec"].(bool)
			exec = exec || marked
		}
		n.Mode = 0o644
		if exec {
			n.Mode = 0o755
		}
		files[name] = n
	}
	return files
}

// serviceText returns the content of the process's .service file.
func serviceText(g *scrolls.Glyph) string {
	args := argumentsOf(g.Attrs)
	var b strings.Builder
	b.WriteString(mark)
	unitSection(&b, args)
	b.WriteString("\n[Service]\n")
	typ := "exec"
	if values, ok := args.settings["Type"]; ok {
		typ = strings.Join(settingValues(values), "")
	} else if args.hasSchedule {
		typ = "oneshot"
	}
	fmt.Fprintf(&b, "Type=%s\n", typ)
	fmt.Fprintf(&b, "ExecStart=%s\n", systemd.CommandLine(argv(args)))
	if args.dir != "" {
		fmt.Fprintf(&b, "WorkingDirectory=%s\n", systemd.Literal(args.dir))
	} else if len(args.bundle) > 0 {
		fmt.Fprintf(&b, "WorkingDirectory=%s\n", systemd.Literal(path.Join(bundleDir, args.name)))
	}
	if args.user != "" {
		fmt.Fprintf(&b, "User=%s\n", systemd.Literal(args.user))
	}
	envLines(&b, args, g.IsSensitive("env"))
	restart := args.restart
	if restart == "" && !args.hasSchedule {
		restart = "on-failure"
	}
	if restart != "" && restart != "no" {
		fmt.Fprintf(&b, "Restart=%s\n", restart)
	}
	for _, l := range [][2]string{{"memory", "MemoryMax"}, {"cpu", "CPUQuota"}, {"tasks", "TasksMax"}} {
		if v := args.limits[l[0]]; v != nil {
			fmt.Fprintf(&b, "%s=%v\n", l[1], v)
		}
	}
	settingLines(&b, args.settings, func(name string) bool { return name != "Type" && !isUnitSetting(name) })
	if !args.hasSchedule {
		b.WriteString("\n[Install]\nWantedBy=multi-user.target\n")
	}
	return b.String()
}

func timerText(name, when string) string {
	return fmt.Sprintf(mark+"[Unit]\nDescription=When %s runs, a process of golem\n\n"+
		"[Timer]\nOnCalendar=%s\nPersistent=true\n\n[Install]\nWantedBy=timers.target\n", systemd.Literal(name), when)
}

// argv returns the words of ExecStart. A program from the bundle has its absolute path.
func argv(args arguments) []string {
	if args.isLine {
		return shell.Interpreted(args.command)
	}
	command := slices.Clone(args.command)
	if args.runsBundledFile() {
		command[0] = path.Join(bundleDir, args.name, command[0])
	}
	return command
}

// envLines writes the unit's environment settings. Any user can query Environment=, so sensitive variables are in an
// EnvironmentFile that only root can read.
func envLines(b *strings.Builder, args arguments, isSensitive bool) {
	if isSensitive {
		fmt.Fprintf(b, "EnvironmentFile=%s\n", systemd.Literal(envFile(args.name)))
		return
	}
	for _, name := range slices.Sorted(maps.Keys(args.env)) {
		fmt.Fprintf(b, "Environment=%s\n", systemd.Quote(name+"="+port.Str(args.env, name)))
	}
}

// hiddenEnv returns the content of the process's EnvironmentFile (systemd.exec(5)), or "" if no variable is sensitive.
func hiddenEnv(g *scrolls.Glyph) string {
	env := argumentsOf(g.Attrs).env
	if !g.IsSensitive("env") {
		return ""
	}
	var b strings.Builder
	b.WriteString(mark)
	quoted := strings.NewReplacer(`\`, `\\`, `"`, `\"`, "`", "\\`", `$`, `\$`)
	for _, name := range slices.Sorted(maps.Keys(env)) {
		fmt.Fprintf(&b, "%s=\"%s\"\n", name, quoted.Replace(port.Str(env, name)))
	}
	return b.String()
}
