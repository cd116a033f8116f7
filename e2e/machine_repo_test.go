package e2e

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

// A tiny is a package made on the spot. Its files belong to root and have mode 0644,
// or 0755 if they begin with #!; its scripts are whole files, or the body of one for sh.
type tiny struct {
	Name, Version, Arch string // by default 1.0, all
	Depends, Recommends string
	PreDepends          string
	Provides, Conflicts string
	Breaks, Replaces    string
	Essential           bool
	Protected           bool              // which apt guards as it does what is essential
	Files               map[string]string // by absolute path
	Conffiles           []string
	Preinst, Postinst   string
	Prerm, Postrm       string
	Config, Templates   string // debconf's
	Triggers            string
}

// file is the name of its .deb.
func (p tiny) file() string {
	return fmt.Sprintf("%s_%s_%s.deb", p.Name, strings.ReplaceAll(p.version(), ":", "~"), p.arch())
}

func (p tiny) version() string {
	if p.Version == "" {
		return "1.0"
	}
	return p.Version
}

func (p tiny) arch() string {
	if p.Arch == "" {
		return "all"
	}
	return p.Arch
}

func (p tiny) control() string {
	var b strings.Builder
	yes := map[bool]string{true: "yes"}
	for _, field := range [][2]string{
		{"Package", p.Name},
		{"Version", p.version()},
		{"Architecture", p.arch()},
		{"Essential", yes[p.Essential]},
		{"Protected", yes[p.Protected]},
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
func (p tiny) members() map[string]string {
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

// build makes its .deb in a directory, as dpkg-deb would: an ar archive with a tar of what dpkg is told, and one of the files.
func (p tiny) build(dir string) error {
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
	return os.WriteFile(filepath.Join(dir, p.file()), deb, 0o644)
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

// unitPackage ships a service that sleeps, and does with it what debhelper has a
// package do: enable and start it, stop it, and forget it when purged.
func unitPackage(name string) tiny {
	unit := name + ".service"
	return tiny{
		Name:    name,
		Depends: "init-system-helpers",
		Files: map[string]string{
			"/lib/systemd/system/" + unit: "[Unit]\nDescription=" + name + " of a test\n\n[Service]\nExecStart=/bin/sleep infinity\n\n[Install]\nWantedBy=multi-user.target\n",
		},
		Postinst: generated("dh_installsystemd", `if [ "$1" = "configure" ] || [ "$1" = "abort-upgrade" ] || [ "$1" = "abort-deconfigure" ] || [ "$1" = "abort-remove" ] ; then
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
		Prerm: generated("dh_installsystemd", `if [ -z "${DPKG_ROOT:-}" ] && [ "$1" = remove ] && [ -d /run/systemd/system ] ; then
	deb-systemd-invoke stop '`+unit+`' >/dev/null || true
fi
`),
		Postrm: generated("dh_installsystemd", `if [ "$1" = remove ] && [ -d /run/systemd/system ] ; then
	systemctl --system daemon-reload >/dev/null || true
fi
`) + generated("dh_installsystemd", `if [ "$1" = "purge" ]; then
	if [ -x "/usr/bin/deb-systemd-helper" ]; then
		deb-systemd-helper purge '`+unit+`' >/dev/null || true
	fi
fi
`),
	}
}

// generated is a piece of a script between the marks of the debhelper tool that wrote it.
func generated(tool, text string) string {
	return "# Automatically added by " + tool + "/13.11.4\n" + text + "# End automatically added section\n"
}

// repo puts packages into the machine's archive, and has apt read it.
func (m *machine) repo(packages ...tiny) {
	m.t.Helper()
	dir := m.inside("/srv/repo")
	index := m.index()
	for _, p := range packages {
		m.check(p.build(dir))
		if p.Config != "" { // asked beforehand, as on every host
			m.check(os.RemoveAll(m.inside(unasked)))
		}
		stanza, err := archiveStanza(filepath.Join(dir, p.file()), []byte(p.control()))
		m.check(err)
		index[p.file()] = stanza
	}
	m.setIndex(index)
}

// repoDrop takes a package's version out of the machine's archive, and has apt read it.
func (m *machine) repoDrop(name, version string) {
	m.t.Helper()
	index, prefix := m.index(), name+"_"+strings.ReplaceAll(version, ":", "~")+"_"
	n := len(index)
	for file := range index {
		if strings.HasPrefix(file, prefix) {
			delete(index, file)
			m.check(os.Remove(filepath.Join(m.inside("/srv/repo"), file)))
		}
	}
	if len(index) == n {
		m.t.Fatalf("the archive has no %s %s", name, version)
	}
	m.setIndex(index)
}

// index is the archive's Packages file, by the names of the .debs.
func (m *machine) index() map[string]string {
	m.t.Helper()
	index := map[string]string{}
	for stanza := range strings.SplitSeq(m.read("/srv/repo/Packages"), "\n\n") {
		_, rest, found := strings.Cut(stanza, "\nFilename: ./")
		if file, _, _ := strings.Cut(rest, "\n"); found {
			index[file] = stanza + "\n\n"
		}
	}
	return index
}

func (m *machine) setIndex(index map[string]string) {
	m.t.Helper()
	var b strings.Builder
	for _, file := range slices.Sorted(maps.Keys(index)) {
		b.WriteString(index[file])
	}
	m.write("/srv/repo/Packages", b.String())
	m.rereadArchive()
}

// rereadArchive has apt's next call read the archive.
func (m *machine) rereadArchive() {
	m.t.Helper()
	const list = "/var/lib/apt/lists/_srv_repo_._Packages"
	if !m.exists(list) {
		m.must("apt-get", "update", "-q")
	} else if _, err := os.Readlink(m.inside(list)); err != nil { // apt 3 makes a copy, and not a link
		m.write(list, m.read("/srv/repo/Packages"))
	}
	// apt would not see a change of the same second and size.
	m.check(errors.Join(os.RemoveAll(m.inside("/var/cache/apt/pkgcache.bin")), os.RemoveAll(m.inside("/var/cache/apt/srcpkgcache.bin"))))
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
