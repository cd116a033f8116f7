package fake

import (
	"crypto/md5"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Run simulates a command of apt or dpkg. If Step interrupts the command, Run returns Step's error.
func (m *Machine) Run(argv []string, dir string) (Answer, error) {
	if err := m.readRestored(); err != nil {
		return Answer{}, err
	}
	a, err := m.run(argv, dir)
	if dead, ok := errors.AsType[killed](err); ok {
		return a, dead.err
	}
	if reads(argv) {
		return a, err
	}
	return a, errors.Join(err, m.Save())
}

// reads reports whether a command leaves the machine unchanged.
func reads(argv []string) bool {
	switch argv[0] {
	case "dpkg-query", "apt-cache", "apt-config":
		return true
	}
	return argv[0] == "apt-get" && (slices.Contains(argv, "-s") || slices.Contains(argv, "download"))
}

func (m *Machine) run(argv []string, dir string) (Answer, error) {
	flags, words := parseArgs(argv[1:])
	switch argv[0] {
	case "dpkg-query":
		return m.query(flags["-f"], words), nil
	case "apt-cache":
		return m.cache(words), nil
	case "apt-config":
		return Answer{Out: "APT::NeverAutoRemove \"\";\nAPT::NeverAutoRemove:: \"^kernel-.*\";\n"}, nil
	case "apt-mark":
		m.Runs = append(m.Runs, argv)
		return m.mark(words), nil
	case "dpkg":
		m.Runs = append(m.Runs, argv)
		return m.dpkg(flags, words)
	case "apt-get":
		_, sim := flags["-s"]
		if _, only := flags["--download-only"]; !sim && !only && words[0] != "download" {
			m.Runs = append(m.Runs, argv)
		}
		return m.aptGet(flags, words, dir)
	}
	return Answer{Err: argv[0] + ": not found", Code: 127}, nil
}

// parseArgs splits a command line into flags and positional arguments. Only -o and -f take a value.
func parseArgs(args []string) (flags map[string]string, words []string) {
	flags = map[string]string{}
	for n := 0; n < len(args); n++ {
		switch a := args[n]; {
		case a == "-f" && n+1 < len(args):
			n++
			flags[a] = args[n]
		case a == "-o" && n+1 < len(args):
			n++
			name, value, _ := strings.Cut(args[n], "=")
			flags[name] = value
		case a == "--":
		case strings.HasPrefix(a, "-"):
			flags[a] = ""
		default:
			words = append(words, a)
		}
	}
	return flags, words
}

// query simulates dpkg-query for the named packages, or for all packages if names is empty.
func (m *Machine) query(format string, names []string) Answer {
	var out strings.Builder
	for _, id := range slices.Sorted(maps.Keys(m.Packages)) {
		i := m.Packages[id]
		if len(names) > 0 && !slices.Contains(names, id) {
			continue
		}
		version := i.Version
		if i.Status == "not-installed" {
			version = ""
		}
		fields := []string{
			"${Package}", i.Name, "${Architecture}", i.Arch, "${Version}", version, "${Status}", i.Want + " ok " + i.Status,
			"${Essential}", map[bool]string{true: "yes", false: "no"}[i.Essential], "${Provides}", i.Provides,
			"${Depends}", i.Depends, "${Recommends}", i.Recommends, "${Conflicts}", i.Conflicts, "${Conffiles}", strings.TrimPrefix(i.conffileLines(), "\n"),
			"${Priority}", "optional", "${Protected}", "no", "${Important}", "", "${Pre-Depends}", "", "${Suggests}", "", "${Breaks}", "", "${Replaces}", i.Replaces, `\n`, "\n", `\t`, "\t",
		}
		out.WriteString(strings.NewReplacer(fields...).Replace(format))
	}
	return Answer{Out: out.String()}
}

func (m *Machine) cache(words []string) Answer {
	var out strings.Builder
	switch words[0] {
	case "policy":
		for _, name := range words[1:] {
			m.policy(&out, name)
		}
	case "showpkg":
		fmt.Fprintf(&out, "Package: %s\nVersions: \n\nReverse Provides: \n", words[1])
		for _, p := range m.Archive {
			if p.Name != words[1] && p.is(relation{name: words[1]}) {
				fmt.Fprintf(&out, "%s %s (= )\n", p.Name, p.Version)
			}
		}
	case "show":
		a := Answer{}
		for _, word := range words[1:] {
			name, version, _ := strings.Cut(word, "=")
			i := slices.IndexFunc(m.Archive, func(p *Package) bool { return m.id(p) == name && p.Version == version })
			if i < 0 {
				a = Answer{Err: "E: No packages found", Code: 100}
				continue
			}
			out.WriteString(m.Archive[i].stanza("") + "\n")
		}
		a.Out = out.String()
		return a
	}
	return Answer{Out: out.String()}
}

func (m *Machine) policy(out *strings.Builder, name string) {
	id := m.find(name)
	versions := map[string]bool{}
	for _, p := range m.Archive {
		if m.id(p) == id {
			versions[p.Version] = true
		}
	}
	known := len(versions) > 0 || slices.ContainsFunc(m.Archive, func(p *Package) bool { return p.is(relation{name: name}) })
	have := m.Packages[id]
	if !known && have == nil {
		return
	}
	installed, candidate := "(none)", "(none)"
	all := slices.Collect(maps.Keys(versions))
	if have.there() {
		installed = have.Version
		if !versions[installed] {
			all = append(all, installed)
		}
	}
	slices.SortFunc(all, func(a, b string) int { return Compare(b, a) })
	if len(all) > 0 {
		candidate = all[0]
	}
	fmt.Fprintf(out, "%s:\n  Installed: %s\n  Candidate: %s\n  Version table:\n", name, installed, candidate)
	for _, v := range all {
		mark := "     "
		if v == installed {
			mark = " *** "
		}
		fmt.Fprintf(out, "%s%s 500\n", mark, v)
		if versions[v] {
			out.WriteString("        500 file:/srv/repo ./ Packages\n")
		}
		if v == installed {
			out.WriteString("        100 /var/lib/dpkg/status\n")
		}
	}
}

func (m *Machine) mark(words []string) Answer {
	for _, name := range words[1:] {
		i := m.Packages[m.find(name)]
		if i == nil {
			return Answer{Err: "E: Unable to locate package " + name, Code: 100}
		}
		switch words[0] {
		case "auto", "manual":
			i.Auto = words[0] == "auto"
		case "hold":
			i.Want = "hold"
		case "unhold":
			if i.Want == "hold" {
				i.Want = map[bool]string{true: "install", false: "deinstall"}[i.there()]
			}
		case "install":
			i.Want = "install"
		}
	}
	return Answer{}
}

const updates = "/var/lib/dpkg/updates/0000"

func (m *Machine) dpkg(flags map[string]string, words []string) (Answer, error) {
	if err := m.drop(updates); err != nil {
		return Answer{}, err
	}
	_, configure := flags["--configure"]
	_, purge := flags["--purge"]
	if configure {
		return m.configureAll()
	}
	ids, left := map[string]bool{}, m.installed()
	for _, name := range words {
		ids[m.find(name)] = true
		delete(left, m.find(name))
	}
	for id, p := range left {
		for _, any := range relations(p.Depends) {
			if m.installed().satisfies(any) && !left.satisfies(any) {
				return Answer{Err: "dpkg: dependency problems prevent removal of what " + id + " needs", Code: 1}, nil
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(ids)) {
		if m.Packages[id] == nil {
			continue
		}
		if err := m.remove(id, purge); err != nil {
			return Answer{}, err
		}
	}
	return Answer{}, nil
}

func (m *Machine) configureAll() (Answer, error) {
	said := ""
	for again := true; again; {
		again = false
		for _, id := range slices.Sorted(maps.Keys(m.Packages)) {
			i := m.Packages[id]
			isPending := i.Status == "unpacked" || i.Status == "half-configured"
			if !isPending || !m.installed().satisfiesAll(i.Depends) {
				continue
			}
			text, err := m.configure(id)
			if err != nil {
				return Answer{}, err
			}
			if text == "" {
				again = true
			} else {
				said = text
			}
		}
	}
	for id, i := range m.Packages {
		if i.Status == "unpacked" {
			said += "dpkg: dependency problems prevent configuration of " + id + "\n"
		}
	}
	if said != "" {
		return Answer{Err: said, Code: 1}, nil
	}
	return Answer{}, nil
}

func md5Text(s string) string { return fmt.Sprintf("%x", md5.Sum([]byte(s))) }

func (m *Machine) download(words []string, dir string) (Answer, error) {
	if m.Unreachable {
		return Answer{Err: "E: Failed to fetch file:/repo  Could not resolve host", Code: 100}, nil
	}
	var found []*Package
	for _, word := range words[1:] {
		name, version, _ := strings.Cut(word, "=")
		at := slices.IndexFunc(m.Archive, func(p *Package) bool { return m.id(p) == m.find(name) && p.Version == version })
		if at < 0 {
			return Answer{Err: fmt.Sprintf("E: Version '%s' for '%s' was not found", version, name), Code: 100}, nil
		}
		found = append(found, m.Archive[at])
	}
	for _, p := range found {
		data, err := p.deb()
		if err = errors.Join(err, os.WriteFile(filepath.Join(dir, p.file()), data, 0o644)); err != nil {
			return Answer{}, err
		}
	}
	return Answer{}, nil
}

// Cache puts a package's file into apt's cache.
func (m *Machine) Cache(p *Package) error {
	data, err := p.deb()
	return errors.Join(err, m.write("/var/cache/apt/archives/"+p.file(), string(data)))
}
