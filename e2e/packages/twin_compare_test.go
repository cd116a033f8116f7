package packages

import (
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"golem/e2e/internal/machine"
)

// unordered are the files whose lines stand in the order in which packages came. They are compared line by line.
var unordered = []string{"/etc/hosts", "/var/lib/ucf/hashfile", "/var/lib/pam/seen"}

// accountFiles are compared by account, without ids: the first package to come gets the first free one.
var accountFiles = []string{"/etc/passwd", "/etc/shadow", "/etc/group", "/etc/gshadow"}

// uncompared matches the paths that differ between two hosts with the same packages, or that are compared in another form.
var uncompared = regexp.MustCompile(`^/(` + strings.Join([]string{
	`run/.*`, `var/log/.*`, `var/cache/.*`, // of the moment
	`var/lib/dpkg/info/.*`,              // compared as packages
	`var/lib/dpkg/diversions`,           // compared as dpkg-divert lists them
	`etc/(passwd|shadow|group|gshadow)`, // compared by account
}, "|") + `)$`)

var pathLine = regexp.MustCompile(`^("(?:[^"\\]|\\.)*") (\d+) (\d+):(\d+) (.*)$`)

// facts returns a host's fingerprint in the form in which twins are equal, by subject: a path, "package NAME", "automatic NAME",
// "account NAME", "line FILE TEXT", or a whole line about a unit, a mount or a diversion.
func facts(m *machine.Machine) map[string]string {
	m.T.Helper()
	all := map[string]string{}
	names := map[string]string{} // by file and id
	for _, file := range accountFiles {
		for line := range strings.Lines(m.Read(file)) {
			fields := strings.Split(strings.TrimSpace(line), ":")
			switch file {
			case "/etc/passwd":
				names[file+fields[2]], fields[2], fields[3] = fields[0], "", ""
			case "/etc/group":
				names[file+fields[2]], fields[2] = fields[0], ""
			case "/etc/shadow":
				fields[2] = "" // the day of the last change
			}
			all["account "+fields[0]] += " " + strings.Join(fields, ":")
		}
	}
	for _, line := range machine.WithoutTimes(m.Print()) {
		words := strings.Fields(line)
		if found := pathLine.FindStringSubmatch(line); found != nil {
			file, err := strconv.Unquote(found[1])
			m.Check(err)
			content := found[5]
			if slices.Contains(unordered, file) || (toyIn(file) != "" && path.Base(file) == "key") {
				content = ""
			}
			if !uncompared.MatchString(file) {
				all[file] = fmt.Sprintf("%s %s:%s %s", found[2], names["/etc/passwd"+found[3]], names["/etc/group"+found[4]], content)
			}
		} else if words[0] == "package" || words[0] == "automatic" {
			name, _, _ := strings.Cut(words[1], ":")
			state, _, _ := strings.Cut(line, " stanza ")
			if !strings.Contains(state, " not-installed") {
				all[words[0]+" "+name] = state
			}
		} else {
			all[line] = "there"
		}
	}
	for _, file := range unordered {
		for line := range strings.Lines(m.Sh("[ ! -e " + file + " ] || cat " + file)) {
			all["line "+file+" "+strings.Join(strings.Fields(line), " ")] += "there "
		}
	}
	for line := range strings.Lines(m.Must("dpkg-divert", "--list")) {
		all[strings.TrimSpace(line)] = "there"
	}
	return all
}

// compare wants the hosts equal after the destroy that said this, except for what its plan named.
func (w *twins) compare(said string) {
	kept := w.levelPackages(said)
	host, twin := facts(w.host), facts(w.twin)
	subjects := slices.Concat(slices.Collect(maps.Keys(host)), slices.Collect(maps.Keys(twin)))
	slices.Sort(subjects)
	for _, subject := range slices.Compact(subjects) {
		has, want := host[subject], twin[subject]
		if has == want || w.unknowable(subject, has, want) {
			continue
		}
		if name, isMark := strings.CutPrefix(subject, "automatic "); isMark && saysItStays(said, name) {
			continue
		}
		if has != "" && (kept[toyIn(subject)] || planNames(said, subject, want == "")) {
			continue
		}
		w.fault("%s\n  golem's host: %s\n  the twin:     %s", subject, has, want)
	}
	if len(w.faults) > 0 {
		w.faults = slices.Insert(w.faults, 0, "the hosts differ, and the plan did not say so:")
		w.fault("\ngolem destroy said:\n%s", said)
	}
}

// levelPackages removes by hand the packages that only one host has with good reason, so that the files which tools write for all
// packages can be compared. It returns the toys that stay by the plan, if only with their configuration, and those
// that they depend on.
func (w *twins) levelPackages(said string) (kept map[string]bool) {
	kept = map[string]bool{}
	host, twin := states(w.host), states(w.twin)
	orphans := w.twin.Must("apt-get", "-s", "autoremove")
	const remove = "DEBIAN_FRONTEND=noninteractive dpkg --force-depends --remove "
	for _, name := range slices.Sorted(maps.Keys(twin)) {
		f := w.families[toyIn(name)]
		if twin[name] != "installed" || host[name] == "installed" {
			continue
		}
		// The twin has it for a package that is gone. On the other host it was golem's to remove.
		if f.brought && hasWord(orphans, name) {
			f.blurred = true
			w.twin.Sh(remove + name)
		} else {
			w.fault("the twin has the package %s, and golem's host has not", name)
		}
	}
	left := slices.DeleteFunc(slices.Sorted(maps.Keys(host)), func(name string) bool {
		return host[name] == twin[name] || twin[name] == "installed"
	})
	for _, name := range left {
		if !saysItStays(said, name) {
			continue
		}
		for toy := toyIn(name); toy != ""; toy = w.families[toy].depends {
			kept[toy] = true
		}
	}
	for _, name := range left {
		f := w.families[toyIn(name)]
		wasFound := f.blurred && !f.brought // it was there before golem, and autoremove left it for golem's package
		if !kept[f.name] && !wasFound {
			w.fault("the package %s is left (%s)", name, host[name])
			kept[f.name] = true // its files are no further faults
		}
		if host[name] == "installed" {
			w.host.Sh(remove + name)
		}
	}
	return kept
}

// unknowable reports whether a difference comes from steps by hand that had another effect on the twin, which golem cannot see.
func (w *twins) unknowable(subject, has, want string) bool {
	for _, changed := range w.oneSided {
		if has != "" && want != "" && subject == changed {
			return true
		}
		if strings.HasPrefix(subject, changed+".") && w.twin.Exists(changed) { // the .dpkg-dist of an edited file
			return true
		}
		if subject == changed && want == "" && w.twin.Exists(path.Dir(changed)) && path.Base(changed) == "rows" {
			return true
		}
	}
	f := w.families[toyIn(subject)]
	if f == nil {
		return false
	}
	if len(f.names) > 1 {
		// A successor got the mark that golem's glyph had given, and a predecessor was golem's to purge.
		isMark := strings.HasPrefix(subject, "automatic ") && f.declared
		isPurged := f.brought && has == "" && strings.Contains(want, " config-files")
		if isMark || isPurged {
			return true
		}
	}
	return f.blurred
}

// planNames reports whether a plan says that a subject stays. What only golem's host has may be named by a toy's directory above it.
func planNames(said, subject string, isExtra bool) bool {
	words := strings.Fields(subject)
	switch words[0] {
	case "account":
		byName := regexp.MustCompile(`\b(user|group)s? [^;]*\b` + words[1] + `\b[^;]* stays?\b`)
		return slices.ContainsFunc(planEntries(said), func(entry string) bool {
			withItsData := toyIn(subject) != "" && strings.Contains(entry, words[1]) && strings.Contains(entry, "users stay")
			return withItsData || byName.MatchString(entry)
		})
	case "line":
		return saysItStays(said, words[1])
	}
	for dir := path.Dir(subject); isExtra && toyIn(dir) != ""; dir = path.Dir(dir) {
		if saysItStays(said, dir) {
			return true
		}
	}
	return saysItStays(said, subject)
}
