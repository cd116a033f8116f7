package scripts

import (
	"os"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/kinds/apt/purge"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
)

// A purge runs the package's postrm, which may delete data, as those of databases do. If golem did not record a
// package's installation, this file inspects the script to estimate which paths it deletes.

// ReadRemovalScript checks whether a package's postrm has handwritten commands.
func ReadRemovalScript(h *host.Host, p *dpkg.Package) purge.Script {
	script, err := p.Info().Script(h, "postrm")
	return purge.Script{Handwritten: !generated(script), Err: err}
}

// frame matches boilerplate lines that change nothing, like "set -e" or an empty case branch.
var frame = pattern.Of(`^(set -[eu]+|:|true|exit( 0)?|case "?\$\{?1\}?"? in|esac|;;|[a-z|* -]+\)|[a-z|* -]+\)\s*(:|true|exit 0)?\s*;;|` +
	`echo "?[^$` + "`" + `"]*(\$1|\\"\$1\\"|` + "`" + `\$1'|'\$1')?[^$` + "`" + `"]*"? *(>&2|1>&2)|exit 1)$`)

// generated reports whether a script has only debhelper sections and boilerplate. It returns true for an empty script.
func generated(script string) bool {
	own, complete := handwritten(script)
	return complete && !slices.ContainsFunc(strings.Split(own, "\n"), func(line string) bool {
		line = strings.TrimSpace(line)
		return line != "" && !frame().MatchString(line)
	})
}

// handwritten returns a script without its comments and debhelper sections. complete is false if a section lacks its end marker.
func handwritten(script string) (own string, complete bool) {
	inside := false
	for _, line := range strings.Split(script, "\n") {
		switch trimmed := strings.TrimSpace(line); {
		case strings.HasPrefix(trimmed, "# Automatically added by dh_"):
			inside = true
		case strings.HasPrefix(trimmed, "# End automatically added section"):
			inside = false
		case !inside && !strings.HasPrefix(trimmed, "#"):
			own += line + "\n"
		}
	}
	return own, !inside
}

var (
	// scriptPath matches an absolute path in a script, and a following glob or variable character.
	scriptPath = pattern.Of(`(?:^|[^\w.$}*/+-])(/[\w.+/-]*)([$*?\[{]?)`)
	scriptUse  = pattern.Of(`\$\{?([A-Za-z_]\w*)`)
	scriptSet  = pattern.Of("(?m)(?:^|[\\s;])([A-Za-z_]\\w*)=([^`$;]*)(?:$|;)|\\bfor ([A-Za-z_]\\w*) in\\b")
	scriptWord = pattern.Of(`[\w-]+`)
	delAccount = pattern.Of(`\b(deluser|userdel|delgroup|groupdel)\b`)
)

// programs are the directories that scripts name only to run or read something there.
var programs = []string{"/bin", "/sbin", "/lib", "/usr/bin", "/usr/sbin", "/usr/lib", "/usr/share", "/dev", "/proc", "/sys", "/run", "/var/lib/dpkg"}

// DeletesNothing reports whether none of the paths and accounts in a postrm's handwritten lines exist on the host. It
// returns false if the script uses a variable that it does not set, because that could hold any path.
func DeletesNothing(w *port.World, script string) (bool, error) {
	own, _ := handwritten(script)
	set := map[string]bool{}
	for _, m := range scriptSet().FindAllStringSubmatch(own, -1) {
		set[m[1]], set[m[3]] = true, true
	}
	for _, m := range scriptUse().FindAllStringSubmatch(own, -1) {
		if !set[m[1]] && !strings.HasPrefix(m[1], "DPKG_") {
			return false, nil
		}
	}
	if delAccount().MatchString(own) {
		known := w.Host.Names()
		for _, word := range scriptWord().FindAllString(own, -1) {
			_, isUser := known.Users[word]
			if _, isGroup := known.Groups[word]; isUser || isGroup {
				return false, nil
			}
		}
	}
	overridden, err := dpkg.OverriddenPaths(w.Host)
	if err != nil {
		return false, err
	}
	for _, path := range scriptPaths(own) {
		if overridden[path] {
			return false, nil
		}
		if slices.ContainsFunc(programs, func(dir string) bool { return path == dir || host.Beneath(path, dir) }) {
			continue
		}
		if free, err := isFree(w, path); err != nil || !free {
			return false, err
		}
	}
	return true, nil
}

// scriptPaths returns the paths that a script names. For a pattern, it returns the directory that
// the matches are in.
func scriptPaths(script string) []string {
	var paths []string
	for _, m := range scriptPath().FindAllStringSubmatch(script, -1) {
		p := m[1]
		if m[2] != "" {
			p = p[:strings.LastIndexByte(p, '/')]
		}
		paths = append(paths, strings.TrimRight(p, "/"))
	}
	return paths
}

// filesDeletedBy returns the arguments of a script's plain rm commands, with the script's own variables expanded.
func filesDeletedBy(script string) (files []string) {
	variables := map[string]string{}
	for line := range strings.Lines(strings.NewReplacer("\\\n", " ", `"`, "").Replace(script)) {
		words := strings.Fields(os.Expand(line, func(name string) string { return variables[name] }))
		if len(words) == 1 {
			name, value, _ := strings.Cut(words[0], "=")
			variables[name] = value
		} else if len(words) > 1 && words[0] == "rm" {
			files = append(files, words[1:]...)
		}
	}
	return files
}

// isFree reports whether a path does not exist.
func isFree(w *port.World, path string) (bool, error) {
	if path == "" {
		return false, nil
	}
	at, err := w.Resolve(path, false)
	if err != nil {
		return false, nil // golem refuses to follow this path's symlinks, so assume that it exists
	}
	n, err := w.Host.Observe(w.Dirs, at.Real, 0)
	return n.Type == host.Absent, err
}
