package packages

import (
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/dpkg"
	"golem/reconcilers/port"
	"golem/scrolls/pattern"
	"golem/state"
)

// A purge runs the package's removal script (postrm), which may delete data: databases do that.
// For a package that golem did not watch, this file reads the script to find out what it would delete.

// whyKept says why a package's configuration stays when golem removes the package; "" if it is purged. If golem knows what the
// package changed, its data decides later (hold.go).
func whyKept(w *port.World, p *dpkg.Package, resource, purge string) string {
	if purge != purgeFalse && isKnown(w, resource) {
		return ""
	}
	return whyKeptUnwatched(w, p, purge)
}

// whyKeptUnwatched is whyKept without a history. Unless the glyph decides, golem does not run a script that has more than the
// lines which debhelper generates.
func whyKeptUnwatched(w *port.World, p *dpkg.Package, purge string) string {
	switch purge {
	case purgeTrue:
		return ""
	case purgeFalse:
		return "purge = false"
	}
	script, err := p.Info().Script(w.Host, "postrm")
	switch {
	case err != nil:
		return "its removal script cannot be read: " + err.Error()
	case !generated(script):
		return "its removal script might delete data; purge = true runs it"
	}
	return ""
}

// leavesTrace says whether a package, removed, leaves something that only a purge removes.
func leavesTrace(w *port.World, p *dpkg.Package) bool {
	if p.Status == dpkg.ConfigFiles || len(p.Conffiles) > 0 {
		return true
	}
	script, err := p.Info().Script(w.Host, "postrm")
	return err != nil || script != ""
}

// frame matches the lines that a script may have beside the generated ones and still do nothing.
var frame = pattern.Of(`^(set -[eu]+|:|true|exit( 0)?|case "?\$\{?1\}?"? in|esac|;;|[a-z|* -]+\)|[a-z|* -]+\)\s*(:|true|exit 0)?\s*;;|echo "?[^$` + "`" + `"]*(\$1|\\"\$1\\"|` + "`" + `\$1'|'\$1')?[^$` + "`" + `"]*"? *(>&2|1>&2)|exit 1)$`)

// generated says whether debhelper generated all that a script does. That is so if there is no
// script.
func generated(script string) bool {
	own, complete := handwritten(script)
	return complete && !slices.ContainsFunc(strings.Split(own, "\n"), func(line string) bool {
		line = strings.TrimSpace(line)
		return line != "" && !frame().MatchString(line)
	})
}

// handwritten returns what debhelper did not generate of a script, without comments. complete says
// that each generated section has an end.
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

// purgeOnUndo decides how an undo removes a package that a transaction installs: with a purge
// ("true"), without ("false"), or as usual (""). Much later the package may hold data, and a purge
// needs more care. Right after the installation there is none yet, so that a purge is safe if the
// removal script deletes nothing that is on the host now.
func purgeOnUndo(w *port.World, e *effect, asked string, c *dpkg.Deb) (string, error) {
	switch {
	case e.From.Status != dpkg.NotInstalled || !e.To.Installed():
		return "", nil
	case asked != "" || c == nil:
		return asked, nil
	}
	safe, err := deletesNothing(w, c.Postrm)
	if err != nil || !safe {
		return "", err
	}
	return purgeTrue, nil
}

var (
	// scriptPath matches a path in a script, and the character behind it that makes it a pattern.
	scriptPath = pattern.Of(`(?:^|[^\w.$}*/+-])(/[\w.+/-]*)([$*?\[{]?)`)
	scriptUse  = pattern.Of(`\$\{?([A-Za-z_]\w*)`)
	scriptSet  = pattern.Of("(?m)(?:^|[\\s;])([A-Za-z_]\\w*)=([^`$;]*)(?:$|;)|\\bfor ([A-Za-z_]\\w*) in\\b")
	scriptWord = pattern.Of(`[\w-]+`)
	delAccount = pattern.Of(`\b(deluser|userdel|delgroup|groupdel)\b`)
)

// programs are the directories that scripts name only to run or read something there.
var programs = []string{"/bin", "/sbin", "/lib", "/usr/bin", "/usr/sbin", "/usr/lib", "/usr/share", "/dev", "/proc", "/sys", "/run", "/var/lib/dpkg"}

// deletesNothing says whether a removal script could delete nothing that is on the host now: no
// path and no account that its own lines name is there. It says no if the script uses a variable
// that it does not set, since nobody knows what that names.
func deletesNothing(w *port.World, script string) (bool, error) {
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

// isFree says whether nothing is at a path.
func isFree(w *port.World, path string) (bool, error) {
	if path == "" {
		return false, nil
	}
	at, err := w.Resolve(path, false)
	if err != nil {
		return false, nil // golem does not follow the links there, so it cannot know
	}
	n, err := w.Host.Observe(w.Dirs, at.Real, 0)
	return n.Type == host.Absent, err
}

// addedFiles returns the files in /etc that a package's removal script deletes at a purge, and
// that do not belong to the package: somebody put them there after it was installed.
func addedFiles(w *port.World, p *dpkg.Package, e *effect) ([]state.Kept, error) {
	if !e.Purge || p == nil {
		return nil, nil
	}
	script, err := p.Info().Script(w.Host, "postrm")
	if err != nil {
		return nil, err
	}
	own, _ := handwritten(script)
	conffiles := p.ConffilePaths()
	var keeps []state.Kept
	for _, dir := range scriptPaths(own) {
		if !host.Beneath(dir, "/etc") {
			continue
		}
		err := walk(w, dir, func(path string) error {
			if slices.Contains(conffiles, path) || strings.HasSuffix(path, distSuffix) {
				return nil
			}
			n, err := w.Host.Observe(w.Dirs, path, 0)
			if err == nil && n.Type == host.File {
				keeps = append(keeps, port.KeptNote(path, n, "put there since, and purged with "+p.Name))
			}
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return keeps, nil
}

// walk calls visit with all paths at and below one, except directories. It does not follow links.
func walk(w *port.World, dir string, visit func(path string) error) error {
	at, err := w.Resolve(dir, false)
	if err != nil {
		return nil // golem does not follow the links there, and no package's script leads there
	}
	dirs := w.Host.NewDirs()
	defer dirs.Close()
	return host.Walk(dirs, at.Real, func(path string, n host.Node) error {
		if n.Type == host.Dir {
			return nil
		}
		return visit(path)
	})
}
