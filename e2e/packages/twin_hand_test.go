package packages

import (
	"fmt"
	"slices"
	"strings"

	"golem/e2e/internal/machine"
)

// A family is a toy through its versions and names.
type family struct {
	toy
	split   bool
	release int      // its version in the archive
	names   []string // of the packages that had its files; the last one has them now

	declared bool // golem's scroll has it
	brought  bool // golem installed a package of it
	// blurred: the twin lost it by hand while golem had a share in it on the other host. golem cannot know what the twin has left of it.
	blurred bool
}

// packages returns the packages of its current release.
func (f *family) packages() []machine.Package {
	last := len(f.names) - 1
	body := f.named(f.names[last], f.release, f.names[:last]...)
	if f.split {
		return []machine.Package{body, {Name: f.name, Version: body.Version, Depends: body.Name}}
	}
	if last > 0 {
		body.Provides = f.name
	}
	return []machine.Package{body}
}

// packageName returns the name by which a person installs it now.
func (f *family) packageName() string {
	if f.split {
		return f.name
	}
	return f.names[len(f.names)-1]
}

// states returns dpkg's status of each package of a toy that it knows: installed, or config-files.
func states(m *machine.Machine) map[string]string {
	m.T.Helper()
	all := map[string]string{}
	for _, line := range m.Packages() { // package NAME:ARCH install ok STATUS VERSION …
		words := strings.Fields(line)
		name, _, _ := strings.Cut(words[1], ":")
		if words[0] == "package" && toyIn(name) != "" && words[4] != "not-installed" {
			all[name] = words[4]
		}
	}
	return all
}

// installedOf returns the installed packages of a toy.
func installedOf(states map[string]string, toy string) (names []string) {
	for name, state := range states {
		if toyIn(name) == toy && state == "installed" {
			names = append(names, name)
		}
	}
	return names
}

// toyIn returns the toy whose name is in a text, or "".
func toyIn(text string) string {
	for _, name := range toyNames {
		if strings.Contains(text, name) {
			return name
		}
	}
	return ""
}

// onBoth runs a script on both hosts. It is golem's fault if the script fails only on its host.
func (w *twins) onBoth(script string) {
	w.t.Helper()
	hostBefore, twinBefore := states(w.host), states(w.twin)
	w.twin.Sh(script)
	if a := w.host.Run("sh", "-ec", script); a.Code != 0 {
		w.fault("a step by hand fails only on golem's host: %s\n%s%s", script, a.Stdout, a.Stderr)
	}
	hostAfter, twinAfter := states(w.host), states(w.twin)
	for name, f := range w.families {
		lost := func(before, after map[string]string) bool {
			return len(installedOf(after, name)) < len(installedOf(before, name))
		}
		if lost(twinBefore, twinAfter) && (f.brought || !lost(hostBefore, hostAfter)) {
			f.blurred = true
		}
	}
}

// publish puts packages into the archives of both hosts.
func (w *twins) publish(packages ...machine.Package) {
	w.t.Helper()
	w.host.Repo(packages...)
	w.twin.Repo(packages...)
}

// byHand does a step on both hosts. A step finds nothing to do on a host that lacks its package, file or group.
func (w *twins) byHand(verb, object string) {
	w.t.Helper()
	f := w.families[object]
	w.marks++
	switch verb {
	case "install":
		if !f.declared { // on golem's host it would change nothing, so golem could not know of it
			w.onBoth(aptGet + "install " + f.packageName())
		}
	case "remove", "purge":
		w.onBoth(fmt.Sprintf("! dpkg -s %s >/dev/null 2>&1 || %s%s %[1]s", f.packageName(), aptGet, verb))
	case "autoremove":
		w.onBoth(aptGet + "autoremove " + object)
	case "upgrade":
		if object == "base" {
			w.baseRelease++
			w.publish(basePackage(w.baseRelease, baseUsers...))
		} else {
			f.release++
			w.publish(f.packages()...)
		}
		w.onBoth(aptGet + "dist-upgrade")
	case "rename":
		w.rename(f)
	case "edit":
		w.edit(object)
	case "use":
		w.write("/var/lib/"+object, "/var/lib/"+object+"/rows")
	case "adduser":
		w.onBoth(fmt.Sprintf("useradd --uid %d --create-home person%[1]d", 2000+w.marks))
	case "join":
		members := "getent group " + object + " | cut -d: -f1,4"
		if w.host.Sh(members) != w.twin.Sh(members) {
			w.oneSided = append(w.oneSided, "account "+object)
		}
		w.onBoth(fmt.Sprintf("useradd --uid %d person%[1]d; ! getent group %s || usermod -aG %[2]s person%[1]d", 2000+w.marks, object))
	case "divert":
		w.onBoth(fmt.Sprintf("dpkg-divert --local --no-rename --add /usr/share/person%d", w.marks))
	case "reboot":
		w.host.Reboot()
		w.twin.Reboot()
	default:
		w.t.Fatalf("no step is called %q", verb)
	}
}

// rename gives the package with a toy's files a successor. An upgrade pulls in that of a split toy. A person installs that
// of any other, with the old one's mark, and the archive drops the old one.
func (w *twins) rename(f *family) {
	w.t.Helper()
	old := f.names[len(f.names)-1]
	f.release++
	f.names = append(f.names, fmt.Sprint(f.name, f.release))
	w.publish(f.packages()...)
	if f.split {
		w.onBoth(aptGet + "dist-upgrade")
		return
	}
	for _, m := range []*machine.Machine{w.host, w.twin} {
		for file := range m.Index() {
			if version, isOld := strings.CutPrefix(file, old+"_"); isOld {
				m.RepoDrop(old, strings.TrimSuffix(version, "_all.deb"))
			}
		}
	}
	w.onBoth(strings.NewReplacer("OLD", old, "NEW", f.packageName()).Replace(`
dpkg-query -W -f '${Status}' OLD | grep -q 'ok installed' || exit 0
auto=$(apt-mark showauto OLD)
` + aptGet + `install NEW
[ -z "$auto" ] || apt-mark auto NEW`))
}

// edit adds a line to the configuration of a toy, or to the files that all toys share.
func (w *twins) edit(object string) {
	w.t.Helper()
	files := []string{"/etc/" + object + "/" + object + ".conf", "/etc/" + object + ".ini"}
	if object == "base" {
		files = []string{"/etc/hosts"}
	}
	for _, file := range files {
		if !strings.Contains(w.scroll, `file "`+file+`"`) {
			w.write(file, file)
		}
	}
}

// write adds a line of its own to a file, on each host that has the path needs.
func (w *twins) write(needs, file string) {
	w.t.Helper()
	state := fmt.Sprintf("[ ! -e %s ] || echo there; [ ! -e %s ] || cat %[2]s", needs, file)
	if !slices.Contains(unordered, file) && w.host.Sh(state) != w.twin.Sh(state) {
		w.oneSided = append(w.oneSided, file)
	}
	w.marks++
	w.onBoth(fmt.Sprintf("[ ! -e %s ] || echo '# written by hand, %d.' >>%s", needs, w.marks, file))
}
