package adopt

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/kinds/apt"
	"golem/reconcilers/kinds/compose"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/state"
)

// A Proposal is a resource that differs from a plain installation of the host's packages.
type Proposal struct{ Kind, ID, Why string }

// A Part holds the resources that a scan suggests for one section of a scroll, such as all packages.
type Part struct {
	Leaf      string
	Proposals []Proposal
}

// scan returns every difference from the host's packages, including resources that golem manages.
func scan(ctx context.Context, w *port.World, applied []state.Applied, scope Scope) (*scanner, []Part, error) {
	if !w.Host.Booted || !w.Host.Systemd() {
		return nil, nil, errors.New("scan the host: that needs a Debian host that systemd runs, and no other root")
	}
	s := &scanner{ctx: ctx, w: w, managed: readManaged(w, applied), scope: scope, matched: map[string]bool{}}
	s.resolveScope()
	if err := s.read(); err != nil {
		return nil, nil, fmt.Errorf("scan the host: %w", err)
	}
	var parts []Part
	for _, part := range []struct {
		leaf string
		look func() error
	}{
		{"packages", s.packages}, {"accounts", s.accounts}, {"files", s.files}, {"crontabs", s.crontabs}, {"services", s.units}, {"containers", s.containers},
	} {
		s.proposals = nil
		if err := part.look(); err != nil {
			return nil, nil, fmt.Errorf("scan the host's %s: %w", part.leaf, err)
		}
		parts = append(parts, Part{part.leaf, s.proposals})
	}
	return s, parts, nil
}

// A scanner holds the state of one scan.
type scanner struct {
	ctx       context.Context
	w         *port.World
	managed   *managed
	proposals []Proposal // the resources found so far in the current category, such as packages
	remarks   []string
	golem     string // the path of the running executable
	// removed lists the deleted conffiles. unexplored lists the unpackaged paths in /opt and /srv.
	removed, unexplored []string
	shipments           map[string]shipment // caches the contents of .deb files by package name (scan_shipped.go)
	isOffline           bool                // a download timed out

	projects map[string]compose.Paths // the proposed compose projects, by name

	scope   Scope
	matched map[string]bool // the patterns of --exclude that matched a path
	remote  []string        // the network file systems that were left out

	// The fields below are filled before the scan begins (scan_read.go).

	dpkg *dpkg.Database
	log  *dpkgLog
	// The field asked has the packages that somebody installed by name with apt. The field unwanted has the preinstalled
	// packages that somebody removed by name.
	asked, unwanted map[string]bool
	// owners maps each path in dpkg's file lists to its package. conffiles has the configuration files among them.
	owners    map[string]string
	conffiles map[string]conffile
	shippers  map[string][]string // maps each path in /etc to all packages that ship it
	overrides map[string][]string // maps a path to its user, group and mode from dpkg-statoverride(1)
	// samples indexes the packaged files in /usr/share by base name. Maintainer scripts often copy them to /etc.
	samples   map[string][]string
	scripts   []script
	ucf       map[string]string    // the MD5 sum of each file that ucf(1) installed
	ucfOwners map[string]string    // the package of each such file
	listed    map[string]time.Time // when each package was last unpacked
	moved     map[string]bool      // the paths that dpkg-divert(1) moved files to
	// changed lists the packaged files outside /etc that changed after their package was configured.
	changed []string
	// copied is true if so many packaged files have a new ctime that the file system must have been copied, as from an image.
	// A ctime is then no evidence of a manual change.
	copied bool

	crowded map[string]bool // directories whose files are not listed one by one, like a git checkout
}

// A conffile is dpkg's record of a package's configuration file.
type conffile struct {
	sum, owner string
	dropped    bool // the package no longer ships it
}

// A script is a maintainer script that runs when its package is installed.
type script struct {
	owner string
	text  string // without comments
}

// has reports whether the script contains each of the words as a whole word.
func (sc script) has(words ...string) bool {
	return !slices.ContainsFunc(words, func(word string) bool {
		if !utf8.ValidString(word) || !strings.Contains(sc.text, word) {
			return true
		}
		return !regexp.MustCompile(`(^|[^\w.-])` + regexp.QuoteMeta(word) + `($|[^\w.-])`).MatchString(sc.text)
	})
}

func (s *scanner) propose(kind, id, why string) {
	s.proposals = append(s.proposals, Proposal{kind, id, why})
}

func (s *scanner) remark(format string, args ...any) {
	s.remarks = append(s.remarks, fmt.Sprintf(format, args...))
}

// packages proposes the packages that were installed manually or are on hold. Some installers mark every package as
// manual, so a dependency of another package counts only if apt's history shows an explicit install.
func (s *scanner) packages() error {
	needed := map[string]bool{}
	for _, p := range s.dpkg.Packages {
		if !p.Installed() {
			continue
		}
		for _, any := range slices.Concat(p.Depends, p.Recommends) {
			for _, r := range any {
				needed[r.Name] = needed[r.Name] || r.Name != p.Name
			}
		}
	}
	foreign, err := dpkg.ForeignArchitectures(s.w.Host)
	if len(foreign) > 0 {
		s.remark("dpkg also takes packages of the architecture %s (dpkg --add-architecture)", phrases.AndList(foreign))
	}
	for _, resource := range slices.Sorted(maps.Keys(s.dpkg.Packages)) {
		p := s.dpkg.Packages[resource]
		isBase := p.Essential || p.Priority == "required" || p.Priority == "important" // every Debian has it
		switch {
		case !p.Installed(), p.Name == golemPackage:
		case p.Hold:
			s.propose(apt.KindName, resource, "held")
		case p.Auto:
		case s.asked[resource] && !p.Essential:
			s.propose(apt.KindName, resource, "installed by hand")
		case isBase:
		case !needed[p.Name] && !slices.ContainsFunc(p.Provides, func(r dpkg.Relation) bool { return needed[r.Name] }):
			s.propose(apt.KindName, resource, "installed by hand, and no package needs it")
		}
	}
	return err
}

const crontabDir = "/var/spool/cron/crontabs"

// crontabs proposes the crontabs of users.
func (s *scanner) crontabs() error {
	names, err := s.names(crontabDir)
	for _, name := range names {
		s.propose("file", path.Join(crontabDir, name), "the crontab of "+name)
	}
	return err
}

// names returns the sorted entries of a directory, or nil if dir is not a directory.
func (s *scanner) names(dir string) ([]string, error) {
	if n, err := s.w.Look(dir); err != nil || n.Type != host.Dir {
		return nil, err
	}
	names, err := s.w.Host.ReadDir(dir)
	slices.Sort(names)
	return names, err
}
