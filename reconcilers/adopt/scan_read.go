package adopt

import (
	"bufio"
	"bytes"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/apt"
	"golem/reconcilers/system/dpkg"
)

// read loads the databases and logs of dpkg, apt and ucf.
func (s *scanner) read() (err error) {
	s.owners, s.conffiles, s.samples = map[string]string{}, map[string]conffile{}, map[string][]string{}
	s.ucf, s.listed, s.moved, s.crowded = map[string]string{}, map[string]time.Time{}, map[string]bool{}, map[string]bool{}
	s.shippers, s.overrides, s.shipments = map[string][]string{}, map[string][]string{}, map[string]shipment{}
	if s.golem, err = os.Executable(); err != nil {
		return err
	}
	if s.dpkg, err = apt.Read(s.ctx, s.w); err != nil {
		return err
	}
	if err := s.readPackages(); err != nil {
		return err
	}
	s.log = s.readLog()
	s.readHistory()
	overrides, err := dpkg.StatOverrides(s.w.Host)
	if err != nil {
		return err
	}
	for line := range strings.Lines(overrides) {
		if f := strings.SplitN(strings.TrimSpace(line), " ", 4); len(f) == 4 {
			s.overrides[merged(f[3])] = f[:3]
		}
	}
	if err := s.readDiversions(); err != nil {
		return err
	}
	s.findChanged()
	s.ucfOwners = map[string]string{}
	err = s.lines("/var/lib/ucf/registry", func(line string) {
		if at := strings.IndexByte(line, '/'); at > 0 {
			s.ucfOwners[line[at:]] = strings.TrimSpace(line[:at])
		}
	})
	if err != nil {
		return err
	}
	return s.lines("/var/lib/ucf/hashfile", func(line string) {
		if sum, file, ok := strings.Cut(line, "  "); ok {
			s.ucf[file] = sum
		}
	})
}

// readPackages reads each package's conffiles, file list and maintainer scripts.
func (s *scanner) readPackages() error {
	for _, resource := range slices.Sorted(maps.Keys(s.dpkg.Packages)) {
		p := s.dpkg.Packages[resource]
		for _, c := range p.Conffiles {
			if p.Installed() {
				s.conffiles[c.Path] = conffile{c.MD5, p.Name, slices.Contains(p.Dropped, c.Path)}
			}
		}
	}
	files, err := dpkg.InfoFiles(s.w.Host)
	for _, file := range files {
		switch file.Kind {
		case "list":
			err = s.readList(file)
		case "postinst", "preinst", "config":
			err = s.readScript(file)
		}
		if err != nil {
			return err
		}
	}
	return err
}

// readList records the paths of a package, and when it was unpacked.
func (s *scanner) readList(file dpkg.InfoFile) error {
	if n, err := s.w.Lstat(file.Path()); err == nil {
		s.listed[s.resourceOf(file.Owner)] = time.Unix(0, n.Mtime)
	}
	paths, err := dpkg.Info{file.Owner}.Paths(s.w.Host)
	for _, p := range paths {
		p = strings.ToValidUTF8(p, "?")
		s.owners[p] = file.Owner
		if strings.HasPrefix(p, "/etc/") {
			s.shippers[p] = append(s.shippers[p], file.Owner)
		}
		if strings.HasPrefix(p, "/usr/share/") {
			s.samples[path.Base(p)] = append(s.samples[path.Base(p)], p)
		}
	}
	return err
}

// readScript records a maintainer script, without its comments.
func (s *scanner) readScript(file dpkg.InfoFile) error {
	text, err := dpkg.Info{file.Owner}.Script(s.w.Host, file.Kind)
	isComment := func(line string) bool { return strings.HasPrefix(strings.TrimSpace(line), "#") }
	s.scripts = append(s.scripts, script{file.Owner, strings.Join(slices.DeleteFunc(strings.Split(text, "\n"), isComment), "\n")})
	return err
}

// resourceOf converts dpkg's name of a package, which may end in ":ARCH", to golem's resource name.
func (s *scanner) resourceOf(name string) string {
	plain, arch, _ := strings.Cut(name, ":")
	return s.dpkg.Resource(plain, arch)
}

// readDiversions records the targets of dpkg-divert(1), and adds a remark for each local diversion.
func (s *scanner) readDiversions() error {
	diversions, err := dpkg.ReadDiversions(s.w.Host)
	for _, d := range diversions {
		s.moved[merged(d.To)] = true
		if d.IsLocal() {
			s.remark("%s is diverted to %s by hand (dpkg-divert --local)", host.Quoted(d.Path), host.Quoted(d.To))
		}
	}
	return err
}

// lines calls take for each line of a file. A missing file counts as empty.
func (s *scanner) lines(file string, take func(line string)) error {
	f, err := s.w.Host.OpenAt(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close()
	lines := bufio.NewScanner(f)
	lines.Buffer(nil, 4<<20)
	for lines.Scan() {
		take(string(bytes.ToValidUTF8(lines.Bytes(), []byte("?"))))
	}
	return host.Wrap(lines.Err(), "read", file)
}

// linesIn calls take for each line of each file in dirs. It follows symlinks, and skips anything but regular files, like
// a masking link to /dev/null.
func (s *scanner) linesIn(take func(line string), dirs ...string) error {
	for _, dir := range dirs {
		names, err := s.names(dir)
		if err != nil {
			return err
		}
		for _, name := range names {
			at, err := s.w.Resolve(path.Join(dir, name), true)
			if err != nil {
				return err
			}
			if n, err := s.w.Look(at.Real); err != nil {
				return err
			} else if n.Type != host.File {
				continue
			}
			if err := s.lines(at.Real, take); err != nil {
				return err
			}
		}
	}
	return nil
}

// logLines calls take for each line of a log and its rotated files. A read error only adds a remark, because the scan
// still works, though less precisely.
func (s *scanner) logLines(log string, take func(file, line string)) {
	if err := dpkg.ReadLog(s.w.Host, log, take); err != nil {
		s.remark("%v: what was changed by hand may be told less well", err)
	}
}

// readHistory reads from apt's history which packages somebody explicitly installed or removed.
func (s *scanner) readHistory() {
	s.asked, s.unwanted = map[string]bool{}, map[string]bool{}
	installed := map[string]bool{}
	var named []string // the words of the current run's command line
	s.logLines("/var/log/apt/history.log", func(_, line string) {
		field, list, _ := strings.Cut(line, ": ")
		if field == "Start-Date" || field == "Commandline" {
			named = strings.Fields(list)
		}
		for one := range strings.SplitSeq(list, "), ") {
			name, version, _ := strings.Cut(one, " (")
			switch resource := s.resourceOf(name); field {
			case "Install":
				installed[resource] = true
				s.asked[resource] = s.asked[resource] || !strings.Contains(version, ", automatic")
			case "Remove", "Purge":
				s.unwanted[resource] = s.unwanted[resource] || slices.Contains(named, resource)
			}
		}
	})
	maps.DeleteFunc(s.unwanted, func(resource string, wasNamed bool) bool {
		return !wasNamed || installed[resource] || s.dpkg.State(resource).HasFiles()
	})
}
