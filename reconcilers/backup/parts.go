package backup

import (
	"context"

	"golem/reconcilers/backup/dumplog"
	"golem/reconcilers/data/files"
	"golem/reconcilers/host/links"
)

// parts puts together the types that do the jobs. Each type gets only the fields that it uses, and none gets the parts.
type parts struct {
	system
	state      *hostState
	scope      *scope
	repository *repository
	accounts   *accounts
	jobs       *jobQueue
	keys       *keyKeeper
	dumpLog    dumplog.Store
}

// newParts reads the host's state and mounts. A command that needs the lock takes it first.
func newParts(sys system) (*parts, error) {
	records, err := readFolder(sys.dirs.state)
	if err != nil {
		return nil, err
	}
	mounts, err := files.ReadMounts()
	if err != nil {
		return nil, err
	}
	p := &parts{system: sys, dumpLog: dumplog.Store(sys.dirs.state)}
	p.state = &hostState{folder: records, host: p.host, dirs: p.dirs, out: p.out, address: p.settings.repository}
	resolver := newResolver(p.host, p.rooted, mounts, p.settings.journal())
	p.scope = &scope{mounts: mounts, resolver: resolver, dirs: p.dirs, directory: p.settings.directory, exclude: p.settings.exclude}
	p.repository = &repository{restic: p.restic, host: p.host, dirs: p.dirs, metas: map[string]*folder{}}
	p.accounts = &accounts{host: p.host, world: p.world, state: p.state, out: p.out}
	p.jobs = &jobQueue{host: p.host, dirs: p.dirs, state: p.state}
	p.keys = &keyKeeper{state: p.state, golemsKey: p.settings.keyFile}
	return p, nil
}

func (p *parts) backup(acceptsEmpty bool) *backup {
	scanner := p.scanner(func(ctx context.Context) links.Rule { return p.scope.resolver.ruleForBackup(ctx, p.repository) })
	b := &backup{
		lock: p.lock, dirs: p.dirs, out: p.out, state: p.state, repository: p.repository, jobs: p.jobs,
		inventory: p.inventory(), scanner: scanner, stopper: p.stopper(p.state.folder), maintenance: p.maintenance(), searcher: p.searcher(),
		dumper: &dumper{host: p.host, dirs: p.dirs, out: p.out, log: p.dumpLog},
		uploader: &uploader{
			host: p.host, dirs: p.dirs, out: p.out, state: p.state, repository: p.repository, scanner: scanner, acceptsEmpty: acceptsEmpty,
			units: p.units,
		},
	}
	b.servers = serverStopper{host: p.rooted, root: p.dirs.root, units: p.units, stopper: b.stopper, redis: redisClient{p.host}}
	b.passes = &twoPasses{
		out: p.out, lock: p.lock, scanner: scanner, stopper: b.stopper, uploader: b.uploader, servers: b.servers,
		first: p.firstPass, limit: p.settings.stopLimit,
	}
	return b
}

func (p *parts) verifier() *verifier {
	return &verifier{
		host: p.host, dirs: p.dirs, out: p.out, state: p.state, log: p.dumpLog, repository: p.repository, servers: p.servers,
		downloader: &downloader{restic: p.restic, out: p.out},
	}
}

func (p *parts) inventory() *inventory {
	return &inventory{
		host: p.host, dirs: p.dirs, out: p.out, state: p.state, servers: p.servers, units: p.units, journal: p.settings.journal(), ignore: p.settings.ignore,
	}
}

func (p *parts) scanner(linkRule func(context.Context) links.Rule) *scanner {
	return &scanner{host: p.host, out: p.out, scope: p.scope, accounts: p.accounts, restic: p.restic, linkRule: linkRule}
}

func (p *parts) stopper(record *folder) *stopper {
	return &stopper{units: p.units, record: record, out: p.out}
}

func (p *parts) users() fileUsers { return fileUsers{host: p.rooted, units: p.units} }

func (p *parts) maintenance() *maintenance {
	return &maintenance{state: p.state, repository: p.repository, out: p.out, keep: p.settings.keep}
}

func (p *parts) searcher() *searcher {
	return &searcher{
		host: p.host, rooted: p.rooted, state: p.state, scope: p.scope, findServers: p.servers, journal: p.settings.journal(), ignore: p.settings.ignore,
	}
}

func (p *parts) checker() *checker {
	return &checker{
		host: p.host, dirs: p.dirs, out: p.out, state: p.state, resolver: p.scope.resolver,
		inventory: p.inventory(), searcher: p.searcher(), schedule: p.settings.schedule,
	}
}

func (p *parts) preparer() *preparer {
	return &preparer{host: p.host, mounts: p.scope.mounts, resolver: p.scope.resolver, accounts: p.accounts}
}

func (p *parts) joiner() *joiner {
	return &joiner{
		dirs: p.dirs, out: p.out, state: p.state, repository: p.repository, jobs: p.jobs, keys: p.keys,
		preparer: p.preparer(), directory: p.settings.directory,
	}
}

func (p *parts) filler() *filler {
	return &filler{dirs: p.dirs, jobs: p.jobs, keys: p.keys, units: p.units, newRestore: p.restore}
}

func (p *parts) replacer() *replacer {
	return &replacer{
		dirs: p.dirs, out: p.out, state: p.state, repository: p.repository, jobs: p.jobs, keys: p.keys, joiner: p.joiner(), newRestore: p.restore,
	}
}

func (p *parts) restore(ctx context.Context, j *job) (*restore, error) {
	it, declared, err := p.inventory().placeFor(ctx, j)
	if err != nil {
		return nil, err
	}
	downloader, linkRule := &downloader{restic: p.restic, out: p.out}, p.scope.resolver.ruleForJob(j)
	return &restore{
		job: j, item: it, dirs: p.dirs, state: p.state, jobs: p.jobs,
		fetcher: &fetcher{
			job: j, item: it, declared: declared, host: p.host, out: p.out, state: p.state, scope: p.scope,
			accounts: p.accounts, preparer: p.preparer(), downloader: downloader, links: linkRule,
		},
		loader: &loader{job: j, item: it, declared: declared, host: p.host, dirs: p.dirs, out: p.out, state: p.state, jobs: p.jobs, downloader: downloader, log: p.dumpLog},
		placer: &placer{
			job: j, item: it, declared: declared, host: p.host, out: p.out, state: p.state, scope: p.scope,
			jobs: p.jobs, scanner: p.scanner(func(context.Context) links.Rule { return linkRule }), users: p.users(), stopper: p.stopper(j.folder),
		},
	}, nil
}
