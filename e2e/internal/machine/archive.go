package machine

import (
	"archive/tar"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// A Package is a package made on the spot. Its files belong to root and have mode 0644,
// or 0755 if they begin with #!; its scripts are whole files, or the body of one for sh.
type Package struct {
	Name, Version, Arch string // by default 1.0, all
	Depends, Recommends string
	PreDepends          string
	Provides, Conflicts string
	Breaks, Replaces    string
	Essential           bool
	Protected           bool              // which apt guards as it does what is essential
	Important           bool              // the older name of Protected
	Files               map[string]string // by absolute path
	Conffiles           []string
	Preinst, Postinst   string
	Prerm, Postrm       string
	Config, Templates   string // debconf's
	Triggers            string
}

// File is the name of its .deb.
func (p Package) File() string {
	return fmt.Sprintf("%s_%s_%s.deb", p.Name, strings.ReplaceAll(p.version(), ":", "~"), p.arch())
}

func (p Package) version() string {
	if p.Version == "" {
		return "1.0"
	}
	return p.Version
}

func (p Package) arch() string {
	if p.Arch == "" {
		return "all"
	}
	return p.Arch
}

func (p Package) control() string {
	var b strings.Builder
	yes := map[bool]string{true: "yes"}
	for _, field := range [][2]string{
		{"Package", p.Name},
		{"Version", p.version()},
		{"Architecture", p.arch()},
		{"Essential", yes[p.Essential]},
		{"Protected", yes[p.Protected]},
		{"Important", yes[p.Important]},
		{"Maintainer", "Nobody <nobody@localhost>"},
		{"Pre-Depends", p.PreDepends},
		{"Depends", p.Depends},
		{"Recommends", p.Recommends},
		{"Provides", p.Provides},
		{"Conflicts", p.Conflicts},
		{"Breaks", p.Breaks},
		{"Replaces", p.Replaces},
		{"Section", "misc"},
		{"Priority", "optional"},
		{"Description", "a package of a test"},
	} {
		if field[1] != "" {
			fmt.Fprintf(&b, "%s: %s\n", field[0], field[1])
		}
	}
	return b.String()
}

// members is what lies in its DEBIAN directory.
func (p Package) members() map[string]string {
	all := map[string]string{"control": p.control(), "templates": p.Templates, "triggers": p.Triggers}
	if len(p.Conffiles) > 0 {
		all["conffiles"] = strings.Join(p.Conffiles, "\n") + "\n"
	}
	for name, script := range map[string]string{"preinst": p.Preinst, "postinst": p.Postinst, "prerm": p.Prerm, "postrm": p.Postrm, "config": p.Config} {
		if script != "" && !strings.HasPrefix(script, "#!") {
			script = "#!/bin/sh\nset -e\n" + script
		}
		all[name] = script
	}
	maps.DeleteFunc(all, func(_, text string) bool { return text == "" })
	return all
}

// Build makes its .deb in a directory, as dpkg-deb would: an ar archive with a tar of what dpkg is told, and one of the files.
func (p Package) Build(dir string) error {
	control, err := tarred(p.members())
	data, err2 := tarred(p.Files)
	if err := errors.Join(err, err2); err != nil {
		return err
	}
	deb := []byte("!<arch>\n")
	for _, member := range []struct{ name, text string }{{"debian-binary", "2.0\n"}, {"control.tar", control}, {"data.tar", data}} {
		deb = fmt.Appendf(deb, "%-16s%-12d%-6d%-6d%-8s%-10d`\n%s%s", member.name, packedAt.Unix(), 0, 0, "100644", len(member.text),
			member.text, strings.Repeat("\n", len(member.text)%2))
	}
	return os.WriteFile(filepath.Join(dir, p.File()), deb, 0o644)
}

// packedAt is the time of all files in a package.
var packedAt = time.Unix(1700000000, 0)

// tarred is a tar archive of files and of the directories that they are in.
func tarred(files map[string]string) (string, error) {
	all := map[string]string{"./": ""}
	for name, text := range files {
		name = path.Join("/", name)
		all["."+name] = text
		for dir := path.Dir(name); dir != "/"; dir = path.Dir(dir) {
			all["."+dir+"/"] = ""
		}
	}
	var out strings.Builder
	w := tar.NewWriter(&out)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		text := all[name]
		h := &tar.Header{Typeflag: tar.TypeReg, Name: name, Mode: 0o644, Size: int64(len(text)), ModTime: packedAt, Uname: "root", Gname: "root", Format: tar.FormatGNU}
		if strings.HasSuffix(name, "/") {
			h.Typeflag = tar.TypeDir
		}
		if h.Typeflag == tar.TypeDir || strings.HasPrefix(text, "#!") {
			h.Mode = 0o755
		}
		if err := w.WriteHeader(h); err != nil {
			return "", err
		}
		if _, err := io.WriteString(w, text); err != nil {
			return "", err
		}
	}
	err := w.Close()
	return out.String(), err
}

// UnitPackage ships a service that sleeps, and does with it what debhelper has a
// package do: enable and start it, stop it, and forget it when purged.
func UnitPackage(name string) Package {
	unit := name + ".service"
	return Package{
		Name:    name,
		Depends: "init-system-helpers",
		Files: map[string]string{
			"/lib/systemd/system/" + unit: "[Unit]\nDescription=" + name + " of a test\n\n[Service]\nExecStart=/bin/sleep infinity\n\n[Install]\nWantedBy=multi-user.target\n",
		},
		Postinst: Generated("dh_installsystemd", `if [ "$1" = "configure" ] || [ "$1" = "abort-upgrade" ] || [ "$1" = "abort-deconfigure" ] || [ "$1" = "abort-remove" ] ; then
	deb-systemd-helper unmask '`+unit+`' >/dev/null || true
	if deb-systemd-helper --quiet was-enabled '`+unit+`'; then
		deb-systemd-helper enable '`+unit+`' >/dev/null || true
	else
		deb-systemd-helper update-state '`+unit+`' >/dev/null || true
	fi
	if [ -d /run/systemd/system ]; then
		systemctl --system daemon-reload >/dev/null || true
		if [ -n "$2" ]; then
			_dh_action=restart
		else
			_dh_action=start
		fi
		deb-systemd-invoke $_dh_action '`+unit+`' >/dev/null || true
	fi
fi
`),
		Prerm: Generated("dh_installsystemd", `if [ -z "${DPKG_ROOT:-}" ] && [ "$1" = remove ] && [ -d /run/systemd/system ] ; then
	deb-systemd-invoke stop '`+unit+`' >/dev/null || true
fi
`),
		Postrm: Generated("dh_installsystemd", `if [ "$1" = remove ] && [ -d /run/systemd/system ] ; then
	systemctl --system daemon-reload >/dev/null || true
fi
`) + Generated("dh_installsystemd", `if [ "$1" = "purge" ]; then
	if [ -x "/usr/bin/deb-systemd-helper" ]; then
		deb-systemd-helper purge '`+unit+`' >/dev/null || true
	fi
fi
`),
	}
}

// Generated is a piece of a script between the marks of the debhelper tool that wrote it.
func Generated(tool, text string) string {
	return "# Automatically added by " + tool + "/13.11.4\n" + text + "# End automatically added section\n"
}

// Repo puts packages into the machine's archive, and has apt read it.
func (m *Machine) Repo(packages ...Package) {
	m.T.Helper()
	dir := m.Inside("/srv/repo")
	index := m.Index()
	for _, p := range packages {
		m.Check(p.Build(dir))
		if p.Config != "" { // asked beforehand, as on every host
			m.Check(os.RemoveAll(m.Inside(Unasked)))
		}
		stanza, err := archiveStanza(filepath.Join(dir, p.File()), []byte(p.control()))
		m.Check(err)
		index[p.File()] = stanza
	}
	m.SetIndex(index)
}

// RepoDrop takes a package's version out of the machine's archive, and has apt read it.
func (m *Machine) RepoDrop(name, version string) {
	m.T.Helper()
	index, prefix := m.Index(), name+"_"+strings.ReplaceAll(version, ":", "~")+"_"
	n := len(index)
	for file := range index {
		if strings.HasPrefix(file, prefix) {
			delete(index, file)
			m.Check(os.Remove(filepath.Join(m.Inside("/srv/repo"), file)))
		}
	}
	if len(index) == n {
		m.T.Fatalf("the archive has no %s %s", name, version)
	}
	m.SetIndex(index)
}

// Index is the archive's Packages file, by the names of the .debs.
func (m *Machine) Index() map[string]string {
	m.T.Helper()
	index := map[string]string{}
	for stanza := range strings.SplitSeq(m.Read("/srv/repo/Packages"), "\n\n") {
		_, rest, found := strings.Cut(stanza, "\nFilename: ./")
		if file, _, _ := strings.Cut(rest, "\n"); found {
			index[file] = stanza + "\n\n"
		}
	}
	return index
}

func (m *Machine) SetIndex(index map[string]string) {
	m.T.Helper()
	var b strings.Builder
	for _, file := range slices.Sorted(maps.Keys(index)) {
		b.WriteString(index[file])
	}
	m.Write("/srv/repo/Packages", b.String())
	m.rereadArchive()
}

// rereadArchive has apt's next call read the archive.
func (m *Machine) rereadArchive() {
	m.T.Helper()
	const list = "/var/lib/apt/lists/_srv_repo_._Packages"
	if !m.Exists(list) {
		m.Must("apt-get", "update", "-q")
	} else if _, err := os.Readlink(m.Inside(list)); err != nil { // apt 3 makes a copy, and not a link
		m.Write(list, m.Read("/srv/repo/Packages"))
	}
	// apt would not see a change of the same second and size.
	m.Check(errors.Join(os.RemoveAll(m.Inside("/var/cache/apt/pkgcache.bin")), os.RemoveAll(m.Inside("/var/cache/apt/srcpkgcache.bin"))))
}

// archiveIndex is the Packages file of a flat archive.
func archiveIndex(dir string) (string, error) {
	debs, err := filepath.Glob(filepath.Join(dir, "*.deb"))
	if err != nil {
		return "", err
	}
	slices.Sort(debs)
	var b strings.Builder
	for _, deb := range debs {
		control, err := exec.Command("dpkg-deb", "-f", deb).Output()
		if err != nil {
			return "", fmt.Errorf("dpkg-deb -f %s: %w", deb, err)
		}
		stanza, err := archiveStanza(deb, control)
		if err != nil {
			return "", err
		}
		b.WriteString(stanza)
	}
	return b.String(), nil
}

// archiveStanza is what a Packages file says of one .deb, which says this of itself.
func archiveStanza(deb string, control []byte) (string, error) {
	f, err := os.Open(deb)
	if err != nil {
		return "", err
	}
	defer f.Close()
	sum := sha256.New()
	size, err := io.Copy(sum, f)
	if err != nil {
		return "", fmt.Errorf("hash %s: %w", deb, err)
	}
	return fmt.Sprintf("%sFilename: ./%s\nSize: %d\nSHA256: %x\n\n", control, filepath.Base(deb), size, sum.Sum(nil)), nil
}
