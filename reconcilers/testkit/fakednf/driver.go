package fakednf

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/system/libdnf"
	"golem/reconcilers/system/rpm"
)

// kernelLimit is dnf's installonly_limit.
const kernelLimit = 3

// A solution is the set of packages that a transaction leaves.
type solution struct {
	set
	offered set
	weak    bool
	reasons map[*RPM]string
	// unmet is a dependency that no offered package meets.
	unmet string
}

func (s *solution) install(p *RPM, reason string) {
	if s.has(p) {
		return
	}
	old := s.named(p.Name)
	isNew := len(old) == 0
	if p.IsKernel {
		old = old[:max(0, len(old)+1-kernelLimit)]
	}
	s.set, s.reasons[p] = s.without(old...).without(rivalsOf(p, s.set)...).with(p), reason
	for _, dependency := range p.Requires {
		if offered := s.offered.meeting(dependency); len(s.meeting(dependency)) == 0 && len(offered) > 0 {
			s.install(offered[len(offered)-1], rpm.Dependency)
		} else if len(s.meeting(dependency)) == 0 {
			s.unmet = dependency
		}
	}
	for _, dependency := range p.Recommends {
		offered := s.offered.meeting(dependency)
		isWanted := s.weak && isNew && len(s.meeting(dependency)) == 0
		if isWanted && len(offered) > 0 {
			s.install(offered[len(offered)-1], rpm.WeakDependency)
		}
	}
}

func rivalsOf(p *RPM, among set) set {
	return among.where(func(other *RPM) bool {
		return slices.Contains(slices.Concat(p.Conflicts, p.Obsoletes), other.Name) || slices.Contains(slices.Concat(other.Conflicts, other.Obsoletes), p.Name)
	})
}

// eraseBroken erases the packages with an unmet dependency, and reports whether there were any.
func (s *solution) eraseBroken() bool {
	broken := s.where(func(p *RPM) bool {
		return slices.ContainsFunc(p.Requires, func(dependency string) bool { return len(s.meeting(dependency)) == 0 })
	})
	if s.set = s.without(broken...); len(broken) > 0 {
		s.eraseBroken()
	}
	return len(broken) > 0
}

// A call is one request to the driver.
type call struct {
	*Host
	libdnf.Request
	reply libdnf.Reply
	// inRepository and available are the packages that the request can see, without and with its files.
	inRepository, available set
}

// Serve is golem's driver.
func (h *Host) Serve(r libdnf.Request) (libdnf.Reply, error) {
	h.Requests[r.Verb]++
	c := &call{Host: h, Request: r}
	if r.Repositories != nil {
		c.inRepository = h.published
	}
	c.available = c.inRepository
	for _, file := range r.Offered {
		var p RPM
		text, err := os.ReadFile(file)
		if err == nil {
			err = json.Unmarshal(text, &p)
		}
		if err != nil {
			return c.reply, fmt.Errorf("read the offered %s: %w", file, err)
		}
		c.available = c.available.with(set(toys).of([]libdnf.Package{p.Package})...)
	}
	if missing := set(toys).of(slices.Concat(r.Add, r.Returning)).without(c.available...); len(missing) > 0 {
		c.fail(libdnf.NoDownload, "no repository has "+missing[0].NEVRA()+" any more", "")
		return c.reply, nil
	}
	err := map[string]func() error{
		libdnf.Newest: c.newest, libdnf.Resolve: c.resolve, libdnf.Relate: c.relate, libdnf.Download: c.download, libdnf.Run: c.run,
	}[r.Verb]()
	return c.reply, err
}

func (c *call) fail(kind, message, want string) {
	c.reply = libdnf.Reply{Failure: &libdnf.Failure{Kind: kind, Message: message, Want: want}}
}

func (c *call) base() set {
	return c.installed.without(c.installed.of(c.Erase)...).with(c.available.of(c.Add)...)
}

func (c *call) newest() error {
	c.reply.Newest = map[string]string{}
	for _, want := range c.Wants {
		if offered, now := c.available.named(want.Name), c.installed.named(want.Name); len(offered) > 0 && isNewer(offered[len(offered)-1], now[len(now)-1]) {
			c.reply.Newest[want.Name] = offered[len(offered)-1].Version
		}
	}
	return nil
}

func fits(p *RPM, pattern string) bool {
	return regexp.MustCompile("^(?:" + pattern + ")$").MatchString("0:" + p.Version)
}

// solve returns nil after it has set a failure.
func (c *call) solve() (*solution, map[string]string) {
	s := &solution{set: c.base(), offered: c.available, weak: c.Weak, reasons: map[*RPM]string{}}
	for _, limit := range c.Limits {
		s.offered = s.offered.without(s.offered.named(limit.Name).where(func(p *RPM) bool { return !fits(p, limit.Version) })...)
	}
	chosen, wanted := map[string]string{}, set{}
	for _, want := range c.Wants {
		every := c.available.named(want.Name)
		if len(every) == 0 && want.Version == "" {
			every = c.available.meeting(want.Name)
		}
		fitting := every.where(func(p *RPM) bool { return want.Version == "" || fits(p, want.Version) })
		if len(fitting) == 0 {
			var versions []string
			for _, p := range every {
				versions = append(versions, p.Version)
			}
			c.fail(map[bool]string{true: libdnf.Unknown, false: libdnf.NoVersion}[len(every) == 0], strings.Join(versions, " "), want.Name)
			return nil, nil
		}
		p := fitting[len(fitting)-1]
		s.install(p, rpm.User)
		s.reasons[p], chosen[want.Name], wanted = rpm.User, p.Name, append(wanted, p)
	}
	if s.eraseBroken(); s.unmet != "" || len(wanted.with(c.available.of(c.Add)...).without(s.set...)) > 0 {
		c.fail(libdnf.Unresolvable, "the dependencies cannot be met", "")
		return nil, nil
	}
	return s, chosen
}

func (c *call) resolve() error {
	s, chosen := c.solve()
	if s == nil {
		return nil
	}
	c.reply.Chosen = chosen
	leaving := c.installed.without(s.set...)
	for _, p := range s.without(c.installed...) {
		c.reply.Add = append(c.reply.Add, c.arrival(p, s.reasons[p], leaving.named(p.Name)))
		if c.inRepository.has(p) && (!c.hasKey || slices.Contains(c.Dropped, Key.ID)) {
			c.reply.Keys = []libdnf.Key{Key}
		}
	}
	for _, p := range leaving {
		c.reply.Erase = append(c.reply.Erase, p.Package)
	}
	slices.SortFunc(c.reply.Add, func(a, b libdnf.Arrival) int { return strings.Compare(a.NEVRA(), b.NEVRA()) })
	slices.SortFunc(c.reply.Erase, func(a, b libdnf.Package) int { return strings.Compare(a.NEVRA(), b.NEVRA()) })
	c.reply.Obtainable = leaving.without(leaving.of(c.Erase)...).where(c.inRepository.has).nevras()
	c.reply.Contents = contentsOf(s.without(c.installed...).without(c.available.of(c.Add)...))
	return nil
}

func contentsOf(packages set) map[string][]libdnf.File {
	all := map[string][]libdnf.File{}
	for _, p := range packages {
		var files []libdnf.File
		for _, f := range p.Files {
			files = append(files, libdnf.File{Path: f.Path, IsConfig: f.IsConfig})
		}
		for _, path := range unsimulatedPaths[p.Name] {
			files = append(files, libdnf.File{Path: path})
		}
		slices.SortFunc(files, func(a, b libdnf.File) int { return strings.Compare(a.Path, b.Path) })
		all[p.NEVRA()] = files
	}
	return all
}

func (c *call) arrival(p *RPM, reason string, replaced set) libdnf.Arrival {
	a := libdnf.Arrival{Package: p.Package, Source: p.Source}
	if a.Reason = reason; reason == "" {
		a.Reason = rpm.User // one of the request's own
	}
	if len(replaced) > 0 {
		a.Reason, a.IsDowngrade = c.reasonOf(p), !p.IsKernel && isNewer(replaced[0], p)
	}
	if c.inRepository.has(p) {
		a.Repository = repository
	}
	return a
}

func (c *call) relate() error {
	present, returning, later := c.base(), c.available.of(c.Returning), set{}
	subjects := present.where(func(p *RPM) bool { return slices.Contains(c.Subjects, p.Name) })
	if s, _ := c.solve(); s != nil {
		later = s.without(present...)
	}
	c.reply = libdnf.Reply{Obtainable: subjects.where(c.inRepository.has).nevras(), Later: later.nevras(), Contents: contentsOf(returning)}
	world := present.with(returning...).with(later...)
	for _, p := range world {
		for _, dependency := range slices.Concat(p.Requires, p.Recommends) {
			on, isWeak := world.meeting(dependency), slices.Contains(p.Recommends, dependency)
			isUnmet := len(on) == 0 && returning.has(p) && !isWeak
			certain := on.without(subjects.with(returning...)...)
			if !isWeak && !later.has(p) {
				certain = certain.without(later...)
			}
			if isUnmet || (len(on) > 0 && len(certain) == 0) {
				c.reply.Needs = append(c.reply.Needs, libdnf.Need{By: p.NEVRA(), Text: dependency, On: on.nevras(), IsWeak: isWeak})
			}
		}
	}
	for _, p := range returning {
		for _, rival := range rivalsOf(p, world) {
			c.reply.Conflicts = append(c.reply.Conflicts, [2]string{p.NEVRA(), rival.NEVRA()})
		}
	}
	return nil
}

func (c *call) download() error {
	c.reply.Files = map[string]string{}
	for _, p := range c.installed.of(c.Erase) {
		if !c.inRepository.has(p) {
			c.fail(libdnf.NoDownload, "no repository has "+p.NEVRA()+" any more", "")
			return nil
		}
		c.reply.Files[p.NEVRA()] = filepath.Join(c.Dir, p.NEVRA()+".rpm")
		if err := os.WriteFile(c.reply.Files[p.NEVRA()], host.Encode(p), 0o600); err != nil {
			return err
		}
	}
	return nil
}

func (c *call) run() error {
	s, arriving := &solution{set: c.base()}, c.available.of(c.Add)
	if s.eraseBroken() || slices.ContainsFunc(arriving, func(p *RPM) bool { return len(rivalsOf(p, s.set)) > 0 }) {
		c.fail(libdnf.Unresolvable, "the dependencies cannot be met", "")
		return nil
	}
	for _, p := range arriving.where(c.inRepository.has) {
		c.hasKey = c.hasKey || (!p.IsUnsigned && slices.ContainsFunc(c.Keys, func(k libdnf.Key) bool { return k.Armor == Key.Armor }))
		if p.IsUnsigned || !c.hasKey {
			c.fail(libdnf.BadSignature, "Package "+p.Name+" is not signed", p.Name)
			return nil
		}
	}
	for _, p := range arriving.where(func(p *RPM) bool { return p.FailsInPost }) {
		c.reply.Errors = append(c.reply.Errors, "Error in POSTIN scriptlet in rpm package "+p.Name)
		c.reply.Output = append(c.reply.Output, "warning: %post("+p.NEVRA()+") scriptlet failed, exit status 1")
	}
	for _, p := range c.Reasons {
		c.reasons[p.Name] = p.Reason
	}
	return c.transact(s.set, arriving)
}
