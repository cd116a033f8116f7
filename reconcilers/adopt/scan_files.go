package adopt

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
)

// files proposes the paths in /etc and /usr/local that differ from the packages, and the files changed or added in
// packages' directories elsewhere.
func (s *scanner) files() error {
	for _, dir := range []string{"/etc", "/usr/local"} {
		if s.skips(dir) {
			continue
		}
		if _, err := s.walk(dir); err != nil {
			return err
		}
	}
	for _, p := range slices.Sorted(maps.Keys(s.conffiles)) {
		if s.skips(p) {
			continue
		}
		if n, err := s.w.Look(p); err != nil {
			return err
		} else if n.Type != host.Absent || s.conffiles[p].dropped {
			continue
		}
		if at, err := s.w.Resolve(p, false); err == nil && at.Real != p {
			s.remark("%s of %s: a link has replaced a directory above it, and leads to %s", host.Quoted(p), s.conffiles[p].owner, host.Quoted(path.Dir(at.Real)))
		} else {
			s.removed = append(s.removed, p)
		}
	}
	for _, more := range []func() error{s.alternatives, s.changedFiles, s.changedDirectories, s.addedFiles} {
		if err := more(); err != nil {
			return err
		}
	}
	return nil
}

// alternatives proposes the links that somebody chose with update-alternatives(1).
func (s *scanner) alternatives() error {
	all, err := dpkg.ReadAlternatives(s.w.Host)
	for _, a := range all {
		if a.Manual {
			s.propose("link", "/etc/alternatives/"+a.Name, "chosen by hand among the alternatives")
		}
	}
	return err
}

// walk scans a directory recursively. It reports whether any path in it is proposed, or belongs to a package or to golem.
func (s *scanner) walk(dir string) (known bool, err error) {
	names, err := s.names(dir)
	if len(names) > maxEntries {
		s.remarkOnTooMany(dir, "beside the files of packages", maxEntries)
		names = slices.DeleteFunc(names, func(name string) bool { return s.owner(path.Join(dir, name)) == "" })
	}
	for _, name := range names {
		p := path.Join(dir, name)
		if golemFiles().MatchString(p) || s.skips(p) {
			known = true
			continue
		}
		n, err := s.w.Look(p)
		if err != nil {
			return known, err
		}
		before := len(s.proposals)
		if n.Type == host.Dir {
			var holdsKnown bool
			holdsKnown, err = s.directory(p, n)
			known = known || holdsKnown
		} else {
			err = s.file(p, n)
		}
		if err != nil {
			return known, err
		}
		isCovered := len(s.proposals) > before || s.owner(p) != "" || s.crowded[p]
		known = known || isCovered
	}
	return known, err
}

var (
	// localBase matches the directories in /usr/local that every Debian has.
	localBase = pattern.Of(`^/usr/local/(bin|etc|games|include|lib|man|sbin|share|share/man|src)$`)
	// versioned lists the directories of version control systems, as used by etckeeper.
	versioned = []string{".git", ".hg", ".bzr", ".svn"}
	// generated matches the files in /etc that programs maintain.
	generated = pattern.Of(`^/etc/(passwd|shadow|group|gshadow|subuid|subgid)-?$|^/etc/security/opasswd$|` +
		`^/etc/(machine-id|mtab|adjtime|ld\.so\.cache|\.pwd\.lock|\.updated|resolv\.conf|ld\.so\.conf\.d/.*)$|^/etc/ssh/ssh_host_.*_key(\.pub)?$|` +
		`^/etc/(alternatives|ssl/certs/java|rc[0-9S]\.d|containers/networks)/|^/etc/.*\.(dpkg-[a-z]+|ucf-[a-z]+)$|` +
		`^/etc/(golem)/|^/etc/(ca-certificates\.conf|shells|.*~)$|` +
		`^/etc/ssl/(certs/ca-certificates\.crt|.*/ssl-cert-snakeoil\.(pem|key))$|^/etc/(lvm/(archive|backup)|apparmor\.d/cache)/|` +
		`^/etc/(\.etckeeper|\.gitignore|console-setup/cached_.*|blkid\.tab.*|docker/key\.json|systemd/system/snap[.-].*)$`)
	certbots = pattern.Of(`^/etc/letsencrypt/(live|archive|keys|csr|accounts|renewal)$`)
	// leftover matches the backup copies that people and editors leave beside a file.
	leftover = pattern.Of(`[.-](bak|backup|orig|old|save|swp|rej)([.-]?[\d-]+)?$`)
	// unitLinks matches the directories with the links that enable units. scan_units.go handles those links.
	unitLinks = pattern.Of(`^/etc/systemd/(system|user)/`)
)

// directory scans a directory, and reports whether it holds any path that is to be declared, or that a package or golem owns.
// If no package ships the directory, it is declared too. That is unnecessary if golem would create it anyway, with the
// same mode and owner, as the parent of a declared file.
func (s *scanner) directory(p string, n host.Node) (bool, error) {
	const most = 100 // the limit of proposals in one unpackaged directory
	if generated().MatchString(p+"/") || slices.Contains(versioned, path.Base(p)) {
		return false, nil
	}
	if certbots().MatchString(p) {
		s.remark("%s: certbot renews what is in it, and golem would undo that; run certbot on a new host", p)
		return false, nil
	}
	isPackaged := s.owners[p] != "" || localBase().MatchString(p)
	if !isPackaged {
		if isData, err := s.leavesOutWhole(p); isData || err != nil {
			return true, err
		}
	}
	at, remarks := len(s.proposals), len(s.remarks)
	known, err := s.walk(p)
	if err != nil || isPackaged {
		return known, err
	}
	if more := len(s.proposals) - at; more > most {
		s.proposals, s.remarks, s.crowded[p] = s.proposals[:at], s.remarks[:remarks], true
		s.remark("%s (no package has it): there are %d files, links and directories in it, too many to propose each; an archive may hold them", host.Quoted(p), more)
		return known, nil
	}
	isImpliedParent := known && isPlain(n)
	if !unitLinks().MatchString(p+"/") && !s.log.ran(time.Unix(0, n.Mtime)) && !isImpliedParent {
		s.proposals = slices.Insert(s.proposals, at, Proposal{"directory", p, "no package has it"})
	}
	return known, nil
}

// leavesOutWhole reports whether to skip the contents of a directory that no package ships, because a program seems to write
// them or there are too many. If so, it adds a remark for the user.
func (s *scanner) leavesOutWhole(dir string) (bool, error) {
	names, err := s.firstNames(dir)
	if err != nil || len(names) == 0 {
		return false, err
	}
	all, err := s.list(dir, maxEntries)
	hasDataName := dataName().MatchString(dir) && !slices.ContainsFunc(names, codeName().MatchString) && !slices.ContainsFunc(names, settingsName().MatchString)
	looksLikeData := hasDataName || areSerial(names)
	isWritten := looksLikeData && (!strings.Contains(dir, "/etc/") || s.isOpenToService(dir))
	switch store := storeOf(names); {
	case err != nil:
		return false, err
	case store != "":
		s.remarkOnStore(dir, store)
	case isWritten:
		s.remark("%s: a program seems to write into it, so only the directory is declared", host.Quoted(dir))
		s.propose("directory", dir, "no package has it")
	case len(all) > maxEntries:
		s.remarkOnTooMany(dir, "no package has it", maxEntries)
	default:
		return false, nil
	}
	return true, nil
}

// file proposes a file or link that somebody created, or that differs from its package's version.
func (s *scanner) file(p string, n host.Node) error {
	conf, isConf := s.conffiles[p]
	isLink := n.Type == host.Link
	isPackagesOwn := s.owner(p) != "" && !isConf
	switch {
	case generated().MatchString(p) || p == s.golem || isPackagesOwn:
		return nil
	case !isLink && n.Type != host.File:
		s.remark("%s (no package has it): a pipe, a socket or a device, which golem does not declare", host.Quoted(p))
		return nil
	case isLink && (unitLinks().MatchString(p) || path.Dir(p) == "/etc/ssl/certs"):
		return nil
	case isConf && isLink:
		s.proposeFile(p, n, "a link, where "+conf.owner+" has a file")
		return nil
	case isLink && host.Beneath(p, "/etc") && host.Beneath(string(n.Target), "/etc/alternatives"): // update-alternatives made it
		return nil
	case !isConf:
		why, err := s.whyNotScripted(p, n)
		if isLeftover := leftover().MatchString(p) && !strings.HasSuffix(path.Dir(p), "-enabled"); why != "" && isLeftover {
			s.remark("%s (%s): by its name it is a backup", host.Quoted(p), why)
		} else if why != "" {
			s.proposeFile(p, n, why)
		}
		return err
	}
	sum, err := dpkg.MD5(s.w.Host, p)
	switch {
	case err != nil:
		return err
	case sum != conf.sum:
		s.proposeFile(p, n, "changed since "+conf.owner+" brought it")
	case s.changedSince(p, conf.owner) && !s.hasShippedMode(p, conf.owner, n):
		s.proposeFile(p, n, fmt.Sprintf("its mode or owner was changed since %s brought it", conf.owner))
	}
	return nil
}

// maxPrinted is the size of the largest file whose content is written inline.
const maxPrinted = 64 << 10

// proposeFile proposes a file or symlink. A file with hard links only gets a remark.
func (s *scanner) proposeFile(p string, n host.Node, why string) {
	switch {
	case n.Type == host.Link:
		s.propose("link", p, why)
	case n.Links > 1:
		s.remark("%s (%s): it has other names (hard links)", host.Quoted(p), why)
	case !n.WorldReadable() || n.Size > maxPrinted || !s.proposeParts(p, why):
		s.propose("file", p, why)
	}
}

// proposeParts proposes more specific resources in place of a path, like the parameters in a sysctl.d file. It reports
// whether it found any.
func (s *scanner) proposeParts(p, why string) bool {
	for _, kind := range port.Kinds() {
		inFile := port.TypeOf(kind.Sort).Adoption.InFile
		if inFile == nil {
			continue
		}
		if ids := inFile(s.ctx, s.w, p); len(ids) > 0 {
			for _, id := range ids {
				if !slices.ContainsFunc(s.proposals, func(o Proposal) bool { return o.Kind == kind.Name && o.ID == id }) {
					s.propose(kind.Name, id, host.Quoted(p)+": "+why)
				}
			}
			return true
		}
	}
	return false
}

// whyNotScripted returns the reason to declare a path that no package ships, or "" if a maintainer script created it.
// A script is assumed to have done so if the path was last written while dpkg ran, has the checksum that ucf(1)
// recorded, or is a copy of a file in /usr/share.
func (s *scanner) whyNotScripted(p string, n host.Node) (string, error) {
	const byHand = "no package has it"
	if s.writtenByScript(p, n) {
		return "", nil
	}
	want, known := s.ucf[p]
	samples := s.samples[path.Base(p)]
	if n.Type != host.File || (!known && len(samples) == 0) {
		return byHand, nil
	}
	sum, err := dpkg.MD5(s.w.Host, p)
	if err != nil || (known && sum == want) {
		return "", err
	}
	for _, sample := range samples {
		at, err := s.w.Look(sample)
		hasOtherSize := at.Size != n.Size && at.Size != 0
		if err != nil || at.Type != host.File || hasOtherSize {
			continue
		}
		if of, err := dpkg.MD5(s.w.Host, sample); err == nil && of == sum {
			return "", nil
		}
	}
	if known {
		return "changed since a package's script made it", nil
	}
	return byHand, nil
}

// writtenByScript reports whether a maintainer script last wrote a path, judging by whether dpkg was running at its mtime.
// dpkg logs only whole seconds, and a tool like Ansible may write a file in the second in which dpkg starts or ends.
// In those two seconds, a script must therefore also mention the path.
func (s *scanner) writtenByScript(p string, n host.Node) bool {
	at := time.Unix(0, n.Mtime)
	if !s.log.ran(at) {
		return false
	}
	if !s.log.beganOrEnded(at, s.asked) {
		return true
	}
	if log, err := s.w.Lstat(dpkg.LogFile); err == nil && log.Size > 0 && n.Mtime > log.Mtime {
		return false
	}
	dir := path.Dir(p)
	if n.Type == host.Link {
		to, err := s.w.Resolve(p, true)
		pointsToPackage := s.owner(to.Real) != "" || s.ucf[to.Real] != ""
		return err != nil || pointsToPackage || s.namedInScript(p)
	}
	isScriptsDir := host.Beneath(dir, "/etc") && s.owners[dir] == "" && s.namedInScript(dir)
	return s.ucf[p] == "" && (isScriptsDir || s.namedInScript(p) || s.namedInScript(dir, path.Base(p)))
}

// namedInScript reports whether a single maintainer script mentions all the names as whole words.
func (s *scanner) namedInScript(names ...string) bool {
	return slices.ContainsFunc(s.scripts, func(sc script) bool { return sc.has(names...) })
}
