package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"golem/internal/lists"
	"golem/reconcilers/backup/hostunits"
	"golem/reconcilers/data/pending"
	"golem/reconcilers/host"
	"golem/reconcilers/host/proc"
	"golem/reconcilers/kinds/compose"
	"golem/reconcilers/kinds/dataset"
	"golem/reconcilers/system/engines"
	"golem/reconcilers/system/systemd"
	"golem/reconcilers/undo/changeset"
	"golem/scrolls"
)

// A liveServer runs on files that a backup saves, and so must stop for the second pass.
type liveServer struct {
	runningServer // has only a name if golem knows the server by the files in its container's volume
	item          *item
	dir           string
	unit          string               // the service that stops it, or ""
	container     *hostunits.Container // stops it if unit is ""
	obstacle      string               // why golem cannot stop it, or ""
}

// A serverStopper finds and stops the live servers of a scanned draft.
type serverStopper struct {
	host    *host.Host
	root    string // has the directory proc
	units   unitManager
	stopper *stopper
	redis   redisClient
}

// filesInUse returns the files of all running servers, for the scanner.
func (s serverStopper) filesInUse() (map[fileID]bool, error) {
	running, err := runningServers(s.root)
	inUse := map[fileID]bool{}
	for _, server := range running {
		for _, id := range server.files {
			inUse[id] = true
		}
	}
	return inUse, err
}

// find leaves out a server that has a dump, that saves nothing to a disk, or whose scroll forbids its stop. It marks the items of
// the others. After an error, the list is usable but incomplete.
func (s serverStopper) find(ctx context.Context, d *draft) (live []liveServer, _ error) {
	running, err := runningServers(s.root)
	containers := &containerList{units: s.units, byEngine: map[string][]hostunits.Container{}}
	for _, server := range running {
		holders := slices.DeleteFunc(slices.Clone(d.copies), func(c *itemCopy) bool { return c.dirOf(server) == "" })
		if len(holders) == 0 || d.hasDumpOf(server) || slices.ContainsFunc(holders, func(c *itemCopy) bool { return c.has("dump") }) {
			continue
		}
		if slices.ContainsFunc(holders, func(c *itemCopy) bool { return d.declared.forbidsStop(c.item) }) {
			d.snapshot.HasLiveDatabase = d.snapshot.HasLiveDatabase || !server.isMail
			continue
		}
		one := liveServer{runningServer: server, item: holders[0].item, dir: holders[0].dirOf(server)}
		command, ownerErr := s.findOwner(ctx, &one, containers)
		if ownerErr != nil {
			one.obstacle = causeOf(ownerErr)
		}
		if server.data.IsInMemory && !s.redis.savesToDisk(ctx, server.process, command) {
			continue
		}
		live = append(live, one)
		for _, c := range holders {
			c.hasLiveServer = true
		}
	}
	for _, c := range d.copies {
		others, listErr := d.unknownServersOf(ctx, c, running, containers)
		live, err, c.hasLiveServer = append(live, others...), errors.Join(err, listErr), c.hasLiveServer || len(others) > 0
	}
	return live, err
}

// hasDumpOf reports whether the draft dumps the databases of a server.
func (d *draft) hasDumpOf(running runningServer) bool {
	return slices.ContainsFunc(d.servers, func(s server) bool {
		isSame := func(id fileID) bool { return slices.Contains(running.files, id) }
		return s.Err == nil && s.DataDir != "" && slices.ContainsFunc(idsIn(s.DataDir, running.marks()), isSame)
	})
}

// forbidsStop reports whether a scroll has stop_for_backup = false or stop = [] for an item. The item's file does not tell.
func (d *declared) forbidsStop(it *item) bool {
	if g := d.glyphOf(scrolls.MakeKey(dataset.Kind.Sort, it.name)); g != nil {
		return dataset.ForbidsStop(g.Attrs)
	}
	g := d.glyphOf(scrolls.MakeKey(compose.Sort, it.project()))
	return g != nil && compose.ForbidsStop(g.Attrs)
}

// unknownServersOf returns the containers of a project that mount a database's files, of which golem knows no process.
func (d *draft) unknownServersOf(ctx context.Context, c *itemCopy, known []runningServer, containers *containerList) (live []liveServer, _ error) {
	for _, server := range known {
		if dir := c.dirOf(server); dir != "" {
			c.knownDirs = lists.Union(c.knownDirs, []string{dir})
		}
	}
	// PostgreSQL has PG_VERSION in subdirectories, too.
	dirs := slices.DeleteFunc(slices.Sorted(maps.Values(c.serverFiles)), func(dir string) bool { return changeset.Within(dir, c.knownDirs...) })
	if len(dirs) == 0 || c.project() == "" || d.declared.forbidsStop(c.item) {
		return nil, nil
	}
	all, err := containers.of(ctx, engines.Docker)
	for _, k := range all {
		at := slices.IndexFunc(dirs, func(dir string) bool { return isNearTop(dir, k.Writes) })
		hasKnown := slices.ContainsFunc(known, func(s runningServer) bool { return containers.has(k, s.process) })
		if at >= 0 && k.Project == c.project() && !hasKnown {
			live = append(live, liveServer{runningServer: runningServer{name: k.Name}, item: c.item, dir: dirs[at], container: &k})
		}
	}
	return live, err
}

// findOwner sets the unit, the container or the obstacle of a server. It returns the command line that has started the server.
func (s serverStopper) findOwner(ctx context.Context, server *liveServer, containers *containerList) (command string, _ error) {
	k, err := containers.withProcess(ctx, server.process)
	unit := server.process.Service()
	switch {
	case k != nil:
		server.container, unit, command = k, k.Unit, k.Command
	case server.process.IsInContainer():
		return "", cmp.Or(err, errors.New("it runs in a container that is not root's docker's or podman's"))
	}
	if unit != "" && unit != systemd.System.OwnService(s.host) && !hostingService().MatchString(unit) {
		service, err := s.units.Describe(ctx, unit)
		if command = cmp.Or(command, service.Command); err != nil {
			return command, err
		}
		if service.CanStartAgain {
			server.unit = unit
			return command, nil
		}
	}
	switch {
	case k == nil:
		return command, errors.New("it has no service that could start it again")
	case k.IsRemovedAtStop:
		return command, errors.New("its container was started with --rm")
	}
	return command, nil
}

// A containerList asks each engine once.
type containerList struct {
	units    unitManager
	byEngine map[string][]hostunits.Container
}

func (l *containerList) of(ctx context.Context, engine string) (all []hostunits.Container, err error) {
	all, isKnown := l.byEngine[engine]
	if !isKnown {
		if all, err = l.units.Containers(ctx, engine); err == nil {
			l.byEngine[engine] = all
		}
	}
	return all, err
}

func (*containerList) has(k hostunits.Container, p proc.Process) bool {
	return k.PID == p.PID || slices.Contains(proc.Ancestors(p.PID), k.PID)
}

// withProcess returns the container of a process, or nil. It asks no engine about a process that is surely in none.
func (l *containerList) withProcess(ctx context.Context, p proc.Process) (_ *hostunits.Container, err error) {
	if p.SharesRoot() && !p.IsInContainer() {
		return nil, nil
	}
	for _, engine := range []string{engines.Docker, "podman"} {
		all, listErr := l.of(ctx, engine)
		if at := slices.IndexFunc(all, func(k hostunits.Container) bool { return l.has(k, p) }); at >= 0 {
			return &all[at], nil
		}
		err = cmp.Or(err, listErr)
	}
	return nil, err
}

// stop stops the live servers together with the units and containers in named, which stopper.find has returned. It returns all that
// it has stopped. A server that it cannot stop gets an obstacle.
func (s serverStopper) stop(ctx context.Context, live []liveServer, named []string, patience time.Duration) (all []string, err error) {
	first, last := slices.Clone(named), map[string]liveServer{}
	for i := range live {
		server := &live[i]
		if server.data.IsInMemory && server.obstacle == "" {
			server.obstacle = s.redis.whyCannotSave(ctx, server.process) // its stop would lose the keys
		}
		if server.obstacle != "" || (server.container != nil && slices.Contains(named, server.container.Line())) {
			continue
		}
		var found []string
		var findErr error
		if server.unit != "" {
			found, findErr = s.units.RunningOf(ctx, server.unit)
		} else if found, findErr = s.units.StopsWith(ctx, *server.container); server.process.PID != 0 { // golem knows no process of an unknown server
			last[server.container.Line()] = *server
		}
		if first, err = lists.AppendMissing(first, found), errors.Join(err, findErr); len(lists.Without(found, named)) > 0 {
			s.stopper.out.sayf("%s runs on %s, so it stops for a moment.", host.Quoted(server.name), host.Quoted(server.dir))
		}
	}
	ofServers := slices.Sorted(maps.Keys(last))
	err = errors.Join(err, s.stopper.stopFound(ctx, lists.Without(first, ofServers)))
	for _, line := range ofServers {
		server := last[line]
		err = errors.Join(err, s.stopper.stopWith(ctx, []string{line}, func(ctx context.Context, _ []string) ([]string, error) {
			return s.units.StopServer(ctx, *server.container, server.process.PID, server.data.StopSignal, patience)
		}))
	}
	return first, err
}

// watch adds a fault for each live server that runs before or after an upload. known are the servers that stop has got.
func (s serverStopper) watch(ctx context.Context, d *draft, known []liveServer, upload func() error) error {
	d.faults = append(d.faults, s.faults(ctx, d, known)...) // an append-only repository could not correct the tag
	err := upload()
	if err == nil {
		d.faults = append(d.faults, s.faults(context.WithoutCancel(ctx), d, known)...)
	}
	return err
}

func (s serverStopper) faults(ctx context.Context, d *draft, known []liveServer) (faults []string) {
	live, err := s.find(ctx, d)
	if err != nil {
		faults = append(faults, "golem cannot tell whether a database runs on the saved files: "+causeOf(err)+".")
	}
	for _, server := range live {
		for _, earlier := range known {
			if earlier.dir == server.dir {
				server.obstacle = cmp.Or(server.obstacle, earlier.obstacle)
			}
		}
		faults = append(faults, server.describeFault())
	}
	return faults
}

func (s liveServer) describeFault() string {
	cause := ""
	if s.obstacle != "" {
		cause = ", and golem cannot stop it: " + s.obstacle
	}
	cure := "write stop = [] in the dataset " + s.item.name
	switch {
	case s.item.project() != "":
		cure = "write stop_for_backup = false in the project " + s.item.project()
	case s.item.name == pending.PathsItem:
		cure = "give that directory a dataset with stop = []"
	}
	return fmt.Sprintf("%s ran while its files in %s were saved%s. To accept such a copy, %s.", host.Quoted(s.name), host.Quoted(s.dir), cause, cure)
}
