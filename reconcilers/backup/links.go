package backup

import (
	"context"
	"path"
	"slices"
	"sync"

	"golem/reconcilers/data/files"
	"golem/reconcilers/data/series"
	"golem/reconcilers/host"
	"golem/reconcilers/host/links"
	"golem/reconcilers/undo/changeset"
	"golem/state"
)

// A resolver follows the links in the items' paths, by the rule of package links.
type resolver struct {
	host   *host.Host
	mounts files.Mounts
	// These two read the host when they are first called.
	records         func() []*state.Record
	containerMounts func() []string
}

func newResolver(h, rooted *host.Host, mounts files.Mounts, journalFile string) *resolver {
	r := &resolver{host: h, mounts: mounts}
	r.records = sync.OnceValue(func() []*state.Record {
		records, _, _ := readRecords(journalFile) // the inventory reports the error
		return records
	})
	r.containerMounts = sync.OnceValue(func() []string {
		return links.WritableMounts(rooted, mounts.LinkRule(h, nil).Paths, slices.Values(r.records()))
	})
	return r
}

// locate returns a path without links, for comparing it with others. It also follows the links that a container may have made.
func (r *resolver) locate(file string) (string, error) {
	way, err := r.mounts.LinkRule(r.host, nil).Resolve(file, true)
	return way.Real, err
}

// ruleForBackup returns the rule that follows the links of the last snapshots, too.
func (r *resolver) ruleForBackup(ctx context.Context, repo *repository) links.Rule {
	return r.mounts.LinkRule(r.host, containerFacts{resolver: r, saved: func() []savedPath { return repo.lastPaths(ctx) }})
}

// ruleForJob returns the rule that follows the links of a job's snapshot, too. A rebuilt host has no containers yet, but it
// may have their links from an earlier job. So the mounts of the snapshot's host count.
func (r *resolver) ruleForJob(j *job) links.Rule {
	return r.mounts.LinkRule(r.host, containerFacts{resolver: r, mounts: j.ContainerMounts, saved: func() []savedPath { return j.paths }})
}

// containerFacts implements links.Containers.
type containerFacts struct {
	resolver *resolver
	mounts   []string
	saved    func() []savedPath
}

func (c containerFacts) WritableMounts() []string {
	return slices.Concat(c.mounts, c.resolver.containerMounts())
}

func (c containerFacts) Declares(link links.Link) bool {
	return link.IsRecorded(slices.Values(c.resolver.records()))
}

func (c containerFacts) Followed() []links.Followed {
	all := links.FollowedIn(slices.Values(c.resolver.records()))
	for _, saved := range c.saved() {
		all = append(all, links.Followed{Declared: saved.Path, Real: saved.Real})
	}
	return all
}

// mountsAbove returns the containers' writable mounts that have some of an item's paths, or a link on the way to them.
func (r *resolver) mountsAbove(m *manifest) []string {
	return slices.DeleteFunc(slices.Clone(r.containerMounts()), func(mount string) bool {
		hasLink := slices.ContainsFunc(m.links, func(link links.Link) bool { return host.Beneath(link.Path, mount) })
		return !hasLink && !slices.ContainsFunc(m.paths, func(saved savedPath) bool { return changeset.Within(saved.Real, mount) })
	})
}

// lastPaths returns the paths of the newest snapshot, and of the newest whole one. A snapshot that cannot be read has none.
func (r *repository) lastPaths(ctx context.Context) (paths []savedPath) {
	whole, _ := r.snapshots.Find(series.Latest)
	for _, id := range slices.Compact([]string{r.snapshots.Newest().ID, whole.ID}) {
		if id == "" {
			continue
		}
		meta, err := r.fetchMeta(ctx, id)
		if err != nil {
			continue
		}
		jobs, _ := readJobs(meta.path + "/items")
		for _, j := range jobs {
			paths = append(paths, j.paths...)
		}
	}
	return paths
}

// checkSamePlace fails if a path leads elsewhere than in the snapshot, and a container or a user can have changed that.
func (f *fetcher) checkSamePlace(saved savedPath, now links.Way) error {
	if now.Real == saved.Real || f.state.isAccepted(f.job.name) {
		return nil
	}
	then, err := links.Rule{Host: f.host, Paths: savedLinks(f.job.links)}.Trace(saved.Path, true)
	if err != nil {
		return err
	}
	for _, link := range slices.Concat(now.Links, then.Links) {
		isThere, wasThere := slices.Contains(now.Links, link), slices.Contains(then.Links, link)
		if isThere && (wasThere || f.links.Containers.Declares(link)) {
			continue
		}
		who, err := f.whoCanChange(link, isThere)
		if err != nil {
			return err
		}
		if who != "" {
			return failf("Nothing of %s was restored: %s leads to %s, but the snapshot has it from %s, and %s may have changed the link %s. "+
				"If that change is yours, first run \"golem-restic accept %[1]s\".",
				f.job.name, host.Quoted(saved.Path), host.Quoted(now.Real), host.Quoted(saved.Real), who, host.Quoted(link.Path))
		}
	}
	return nil
}

// whoCanChange names who can have made or removed a link of root, or returns "" if only root can.
func (f *fetcher) whoCanChange(link links.Link, isThere bool) (string, error) {
	if f.links.MountAround(link.Path) != "" {
		return "a container", nil
	}
	if isThere || f.job.mode() != replaceMode { // a new host never had the link
		return "", nil
	}
	dir, err := f.links.Paths.Look(path.Dir(link.Path))
	if err != nil || dir.Type != host.Dir || !f.links.IsOpenToUsers(dir) {
		return "", err
	}
	return "another user", nil
}

// savedLinks implements links.Looker for the host of a snapshot.
type savedLinks []links.Link

func (all savedLinks) Look(file string) (host.Node, error) {
	if at := slices.IndexFunc(all, func(link links.Link) bool { return link.Path == file }); at >= 0 {
		return host.Node{Type: host.Link, Target: host.Bytes(all[at].Target)}, nil
	}
	return host.Nothing(), nil
}
