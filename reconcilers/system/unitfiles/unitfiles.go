// Package unitfiles reads systemd's unit files from the disk, as the next boot will. That needs no daemon-reload, and takes a
// hundredth of the time of `systemctl show`.
package unitfiles

import (
	"cmp"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host/rootfs"
	"golem/reconcilers/system/unitsyntax"
)

// searchPath lists the directories of unit files, highest priority first (systemd.unit(5)).
var searchPath = []string{
	"/etc/systemd/system.control", "/run/systemd/generator.early", "/etc/systemd/system", "/etc/systemd/system.attached", "/run/systemd/system",
	"/run/systemd/generator", "/usr/local/lib/systemd/system", "/lib/systemd/system", "/usr/lib/systemd/system", "/run/systemd/generator.late",
}

// An Index is a snapshot of the file names in systemd's directories. It is not safe for concurrent use.
type Index struct {
	root    rootfs.Root
	paths   map[string][]string // by base name, highest priority first
	ids     map[string]string   // by alias
	aliases map[string][]string // by id
	units   map[string]*Unit
}

// Read lists systemd's directories. It reads no unit yet.
func Read(root rootfs.Root) *Index { return read(root, searchPath) }

// ReadPermanent is Read without the directories in /run, which in a chroot may be the builder's.
func ReadPermanent(root rootfs.Root) *Index {
	return read(root, slices.DeleteFunc(slices.Clone(searchPath), func(dir string) bool { return strings.HasPrefix(dir, "/run/") }))
}

func read(root rootfs.Root, dirs []string) *Index {
	x := &Index{root: root, paths: map[string][]string{}, ids: map[string]string{}, aliases: map[string][]string{}, units: map[string]*Unit{}}
	listed := map[string]bool{}
	for _, dir := range dirs {
		if dir = root.Real(dir); listed[dir] {
			continue
		}
		listed[dir] = true
		for _, entry := range root.List(dir) {
			name := entry.Name()
			at := dir + "/" + name
			if entry.Type() == fs.ModeSymlink && x.paths[name] == nil {
				at = root.Link(at)
				if id := path.Base(at); id != name && id != template(name) && path.Ext(id) == path.Ext(name) {
					x.ids[name], x.aliases[id] = id, append(x.aliases[id], name)
				}
			}
			x.paths[name] = append(x.paths[name], at)
		}
	}
	return x
}

// template returns "getty@.service" for "getty@tty1.service", and "" for a name without an instance.
func template(name string) string {
	if prefix, _, has := strings.Cut(name, "@"); has {
		return prefix + "@" + path.Ext(name)
	}
	return ""
}

// A Unit is a unit's file with its drop-ins.
type Unit struct {
	ID      string
	Aliases []string
	File    string // "" if the unit has none, or is masked
	Masked  bool
	DropIns []string

	settings map[string][]string // of all sections
}

// Unit reads the unit of a name or alias. It never returns nil.
func (x *Index) Unit(name string) *Unit {
	id := cmp.Or(x.ids[name], name)
	id = cmp.Or(x.ids[id], id) // default.target may lead to runlevel3.target
	if u := x.units[id]; u != nil {
		return u
	}
	u := &Unit{ID: id, Aliases: x.aliases[id], settings: map[string][]string{}}
	x.units[id] = u
	files := slices.Concat(x.paths[id], x.paths[template(id)], x.paths[name])
	if len(files) == 0 {
		return u
	}
	text := x.root.Read(files[0])
	if text == "" {
		u.Masked = files[0] == os.DevNull || !x.root.Lacks(files[0])
		return u
	}
	u.File = files[0]
	u.parse(text)
	dropIns := x.beside(u, ".d")
	for _, name := range slices.Sorted(maps.Keys(dropIns)) {
		if path.Ext(name) == ".conf" {
			u.DropIns = append(u.DropIns, dropIns[name])
			u.parse(x.root.Read(dropIns[name]))
		}
	}
	return u
}

// Triggered returns the unit that a timer, socket or path starts.
func (x *Index) Triggered(u *Unit) *Unit {
	return x.Unit(cmp.Or(u.Value("Unit"), u.Value("Service"), strings.TrimSuffix(u.ID, path.Ext(u.ID))+".service"))
}

// beside lists the entries of directories like ssh.service.d, for a unit and a suffix like ".d" or ".wants". It maps each
// entry's name to its path. If a name occurs twice, the directory with the higher priority wins.
func (x *Index) beside(u *Unit, suffix string) map[string]string {
	var found map[string]string
	for _, name := range append([]string{u.ID, template(u.ID)}, u.Aliases...) {
		for _, dir := range x.paths[name+suffix] {
			if found == nil {
				found = map[string]string{}
			}
			for _, entry := range x.root.List(dir) {
				found[entry.Name()] = cmp.Or(found[entry.Name()], dir+"/"+entry.Name())
			}
		}
	}
	return found
}

func (u *Unit) parse(text string) {
	for s := range unitsyntax.Parse(text) {
		if s.Value == "" {
			delete(u.settings, s.Key)
		} else {
			u.settings[s.Key] = append(u.settings[s.Key], unitsyntax.Expand(s.Value, u.ID))
		}
	}
}

// Values returns all values that are assigned to the given keys.
func (u *Unit) Values(keys ...string) (all []string) {
	for _, key := range keys {
		all = append(all, u.settings[key]...)
	}
	return all
}

// Value returns the last assignment to a setting.
func (u *Unit) Value(key string) string {
	if all := u.settings[key]; len(all) > 0 {
		return all[len(all)-1]
	}
	return ""
}

// IsOn reports whether a boolean setting is true.
func (u *Unit) IsOn(key string) bool {
	return slices.Contains([]string{"1", "yes", "true", "on"}, strings.ToLower(u.Value(key)))
}

// Words returns the values of the given keys, split into words.
func (u *Unit) Words(keys ...string) []string { return Split(strings.Join(u.Values(keys...), " ")) }

// HasCondition reports whether systemd may skip the unit's start.
func (u *Unit) HasCondition() bool {
	for key := range u.settings {
		if strings.Contains(key, "Condition") {
			return true
		}
	}
	return false
}

// Split splits a value at unquoted whitespace, and removes the quotes.
func Split(value string) (words []string) {
	var word []rune
	var quote rune
	for _, r := range value + " " {
		switch {
		case r == quote:
			quote = 0
		case quote == 0 && (r == '"' || r == '\''):
			quote = r
		case quote != 0 || (r != ' ' && r != '\t'):
			word = append(word, r)
		case len(word) > 0:
			words, word = append(words, string(word)), word[:0]
		}
	}
	return words
}

// Command returns a service's main command with its variables expanded, and those variables as NAME=VALUE.
func (x *Index) Command(u *Unit) (argv, env []string) {
	env = u.Words("Environment")
	for _, file := range u.Values("EnvironmentFile") {
		for line := range strings.Lines(x.root.Read(strings.TrimPrefix(file, "-"))) {
			if name, _, is := strings.Cut(line, "="); is && !strings.ContainsAny(name, "#; ") {
				env = append(env, strings.Join(Split(strings.TrimSpace(line)), " "))
			}
		}
	}
	values := map[string]string{}
	for _, variable := range env {
		name, value, _ := strings.Cut(variable, "=")
		values[name] = value
	}
	return Split(os.Expand(strings.TrimLeft(u.Value("ExecStart"), ExecPrefixes), func(name string) string { return values[name] })), env
}

// ExecPrefixes are the special characters that may precede the program in a setting like ExecStart.
const ExecPrefixes = "@-:+!|"

// A Pull is one reason why a boot starts a unit.
type Pull struct {
	By   string // the unit that wants or requires it; "" for the boot's target
	Link string // the symlink that enables the unit; "" if a setting like Wants= names it
}

// Boot returns the units that a boot would start.
func (x *Index) Boot() map[string][]Pull {
	all := map[string][]Pull{}
	var visit func(name string, pull Pull)
	visit = func(name string, pull Pull) {
		u := x.Unit(name)
		if u.Masked || (u.File == "" && pull.By != "") {
			return
		}
		if all[u.ID] = append(all[u.ID], pull); len(all[u.ID]) > 1 {
			return
		}
		for _, other := range u.Words("Wants", "Requires", "BindsTo", "Upholds", "Sockets") {
			visit(other, Pull{By: u.ID})
		}
		for _, suffix := range []string{".wants", ".requires", ".upholds"} {
			for other, link := range x.beside(u, suffix) {
				visit(unitsyntax.Expand(strings.Replace(other, "@.", "@%i.", 1), u.ID), Pull{u.ID, link})
			}
		}
	}
	targets := []string{"default.target"}
	if x.Unit("default.target").File == "" { // systemd's own files are elsewhere
		targets = []string{"multi-user.target", "sysinit.target", "local-fs.target", "sockets.target", "timers.target", "paths.target"}
	}
	for _, target := range targets {
		visit(target, Pull{})
	}
	return all
}
