package fakednf

import (
	"cmp"
	"database/sql"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/libdnf"
	"golem/reconcilers/system/rpm"
	"golem/reconcilers/testkit/fake"
)

// A Host is the state of rpm and dnf below a root directory.
type Host struct {
	// Requests counts the calls of the driver, by their verbs.
	Requests map[string]int

	root                 string
	published, installed set
	reasons              map[string]string // by name
	hasKey               bool
	// replacedBy has the successor that dnf upgrade has put in each name's place.
	replacedBy map[string]string
}

// New makes root a host with dnf 4, no packages, and all toys in its repository.
func New(root string) (*Host, error) {
	h := &Host{Requests: map[string]int{}, root: root, published: toys, reasons: map[string]string{}, replacedBy: map[string]string{}}
	return h, errors.Join(
		h.write(libdnf.Program, "#!/usr/bin/python3\n"), h.write("/var/lib/rpm/rpmdb.sqlite", "a stand-in"),
		os.MkdirAll(root+"/usr/share/toys", 0o755), os.MkdirAll(root+"/usr/share/shop", 0o755), os.MkdirAll(root+"/var/lib/dnf", 0o755),
		os.MkdirAll(root+"/etc", 0o755),
	)
}

// Run answers golem's commands, and these of an administrator: publish NAME-VERSION…, and dnf with install or upgrade NAME-VERSION,
// remove NAME or mark REASON NAME. It returns false for other programs.
func (h *Host) Run(c host.Command) (a fake.Answer, found bool, err error) {
	if request, ok := libdnf.RequestOf(c); ok {
		reply, err := h.Serve(request)
		return fake.Answer{Out: string(host.Encode(reply))}, true, err
	}
	switch argv := c.Argv; strings.Join(argv[:min(2, len(argv))], " ") {
	case "rpm --query":
		at := slices.Index(argv, "--queryformat")
		return fake.Answer{Out: h.query(argv[at+1], argv[at+3:])}, true, nil
	case "rpm --import", "rpm --erase":
		h.hasKey = argv[1] == "--import"
	case "dnf install", "dnf upgrade":
		s := &solution{set: h.installed, offered: h.published, weak: true, reasons: map[*RPM]string{}}
		s.install(toysNamed(argv[2])[0], rpm.User)
		for p, reason := range s.reasons {
			h.reasons[p.Name] = cmp.Or(h.reasons[p.Name], reason)
		}
		for _, p := range h.installed.without(s.set...) {
			if successor := toysNamed(argv[2])[0]; argv[1] == "upgrade" && slices.Contains(successor.Obsoletes, p.Name) {
				h.replacedBy[p.Name] = successor.Name
			}
		}
		h.hasKey = true
		err = h.transact(s.set, nil)
	case "dnf remove":
		s := &solution{set: h.installed.without(h.installed.named(argv[2])...)}
		s.eraseBroken()
		err = h.transact(s.set, nil)
	case "dnf mark":
		h.reasons[argv[3]] = argv[2]
		err = h.transact(h.installed, nil)
	default:
		if argv[0] != "publish" {
			return a, false, nil
		}
		if h.published = toysNamed(argv[1:]...); len(argv) == 1 {
			h.published = toys
		}
	}
	return a, true, err
}

// query expands a format of rpm --query, for each package and, in brackets, for each of its files or capabilities.
func (h *Host) query(format string, names []string) string {
	var out strings.Builder
	expand := func(p libdnf.Package, more ...string) {
		version, release, _ := strings.Cut(p.Version, "-")
		out.WriteString(strings.NewReplacer(append(more, "[", "", "]", "", `\t`, "\t", `\n`, "\n",
			"%{=NAME}", p.Name, "%{=EPOCHNUM}", "0", "%{=VERSION}", version, "%{=RELEASE}", release, "%{=ARCH}", p.Arch)...).Replace(format))
	}
	for _, p := range h.installed.where(func(p *RPM) bool { return len(names) == 0 || slices.Contains(names, p.Name) }) {
		switch {
		case strings.Contains(format, "%{PROVIDENAME}"):
			for _, name := range append([]string{p.Name}, p.Provides...) {
				expand(p.Package, "%{PROVIDENAME}", name)
			}
		case strings.Contains(format, "%{FILENAMES}"):
			for _, f := range p.Files {
				flags := map[[2]bool]string{{false, false}: "0", {true, false}: "1", {true, true}: "17"}[[2]bool{f.IsConfig, f.IsNoReplace}]
				expand(p.Package, "%{FILENAMES}", f.Path, "%{FILESTATES}", "0", "%{FILEFLAGS}", flags, "%{FILEMODES}", "33188",
					"%{LONGFILESIZES}", fmt.Sprint(len(f.Text)), "%{FILEMTIMES}", "1", "%{FILEDIGESTS}", port.HashText(f.Text))
			}
		default:
			expand(p.Package)
		}
	}
	if h.hasKey && len(names) == 0 && !strings.HasPrefix(format, "[") {
		expand(libdnf.Package{Name: rpm.KeyName, Version: Key.ID + "-1", Arch: "(none)"})
	}
	return out.String()
}

func (h *Host) write(path, text string) error {
	return errors.Join(os.MkdirAll(filepath.Dir(h.root+path), 0o755), os.WriteFile(h.root+path, []byte(text), 0o644))
}

// transact unpacks the arriving packages, and those in again, and then erases the leaving ones.
func (h *Host) transact(to, again set) error {
	var errs []error
	for _, p := range to.without(h.installed...).with(again...) {
		for _, f := range p.Files {
			errs = append(errs, h.unpack(f, h.installed.named(p.Name)))
		}
	}
	for _, p := range h.installed.without(to...) {
		for _, f := range p.Files {
			if !slices.ContainsFunc(to, func(other *RPM) bool { return other.file(f.Path) != nil }) {
				errs = append(errs, h.erase(f))
			}
		}
		if len(to.named(p.Name)) == 0 {
			delete(h.reasons, p.Name)
		}
	}
	h.installed = to
	return errors.Join(append(errs, h.writeHistory())...)
}

// unpack writes a file by rpm's rules for %config. old has the installed versions of its package.
func (h *Host) unpack(f File, old set) error {
	text, err := os.ReadFile(h.root + f.Path)
	shipped := func(text string) bool {
		return slices.ContainsFunc(old, func(p *RPM) bool { return p.file(f.Path) != nil && p.file(f.Path).Text == text })
	}
	isUnedited := err != nil || string(text) == f.Text || shipped(string(text))
	switch {
	case !f.IsConfig || isUnedited:
		return h.write(f.Path, f.Text)
	case shipped(f.Text):
		return nil
	case f.IsNoReplace:
		return h.write(f.Path+".rpmnew", f.Text)
	case len(old) == 0:
		err = os.Rename(h.root+f.Path, h.root+f.Path+".rpmorig")
	default:
		err = os.Rename(h.root+f.Path, h.root+f.Path+".rpmsave")
	}
	return errors.Join(err, h.write(f.Path, f.Text))
}

func (h *Host) erase(f File) error {
	text, err := os.ReadFile(h.root + f.Path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case f.IsConfig && string(text) != f.Text:
		return os.Rename(h.root+f.Path, h.root+f.Path+".rpmsave")
	}
	if err = os.Remove(h.root + f.Path); f.IsConfig {
		os.Remove(filepath.Dir(h.root + f.Path)) // if it is empty
	}
	return err
}

// writeHistory writes the columns of dnf's history that hold the reasons and the successors.
func (h *Host) writeHistory() error {
	os.Remove(h.root + rpm.HistoryFile)
	db, err := sql.Open("sqlite", "file:"+h.root+rpm.HistoryFile+"?_pragma=synchronous(0)&_pragma=journal_mode(off)")
	if err != nil {
		return err
	}
	defer db.Close()
	script := `BEGIN; CREATE TABLE trans (id, state, cmdline); CREATE TABLE trans_item (id, trans_id, item_id, action, reason);
		CREATE TABLE rpm (item_id, name, arch); CREATE TABLE item_replaced_by (trans_item_id, by_trans_item_id);
		INSERT INTO trans VALUES (1, 1, '');`
	for i, p := range h.installed {
		script += fmt.Sprintf("INSERT INTO rpm VALUES (%d, '%s', '%s'); INSERT INTO trans_item VALUES (%[1]d, 1, %[1]d, 1, %[4]d);",
			i, p.Name, p.Arch, slices.Index(rpm.ReasonCodes, h.reasonOf(p)))
		for name, successor := range h.replacedBy {
			if successor == p.Name { // the action 5 is "obsoleted"
				script += fmt.Sprintf(`INSERT INTO rpm VALUES ('%s', '%[1]s', 'noarch'); INSERT INTO trans_item VALUES ('%[1]s', 1, '%[1]s', 5, 0);
					INSERT INTO item_replaced_by VALUES ('%[1]s', %d);`, name, i)
			}
		}
	}
	_, err = db.Exec(script + "COMMIT")
	return err
}

func (h *Host) reasonOf(p *RPM) string { return cmp.Or(h.reasons[p.Name], rpm.Unknown) }

// Print returns the packages with their reasons, the key, and the packages' files with their content.
func (h *Host) Print() (string, error) {
	var lines []string
	for _, p := range h.installed {
		lines = append(lines, p.Name+"-"+p.Version+" "+h.reasonOf(p))
	}
	if h.hasKey {
		lines = append(lines, rpm.KeyName)
	}
	for _, dir := range []string{"/etc/shop", "/usr/share/shop", "/usr/share/toys"} {
		files, err := os.ReadDir(h.root + dir)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return "", err
		}
		for _, f := range files {
			text, err := os.ReadFile(filepath.Join(h.root, dir, f.Name()))
			if err != nil {
				return "", err
			}
			lines = append(lines, dir+"/"+f.Name()+": "+strings.Join(strings.Fields(string(text)), " "))
		}
	}
	slices.Sort(lines)
	return strings.Join(append(lines, ""), "\n"), nil
}
