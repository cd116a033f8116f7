package upgrade

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/aptget"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/system/restart"
	"golem/reconcilers/undo/changeset"
	"golem/reconcilers/undo/watch"
)

// planUpgrade chooses the versions to install, and adds them to the plan with their risks and service restarts.
func (k *work) planUpgrade(ctx context.Context, w *port.World) error {
	c, err := choose(ctx, w, k.wish)
	if err == nil {
		err = k.planCheckpoints(ctx, w, c)
	}
	if err != nil {
		return err
	}
	k.call, k.record = c.call, Record{Native: c.db.Native, Packages: c.packages, Unconfigured: c.unconfigured, Settings: k.wish.Settings}
	var others int
	if k.turn.Upgrade.KeptBack, others = c.keptBack(); others > 0 {
		k.addMessage("Without --security, golem upgrade has newer versions for %s.", phrases.Counted(others, "more package"))
	}
	switch {
	case len(c.FailedSources) > 0:
		k.turn.Upgrade.FailedSources = c.FailedSources
		for _, failed := range c.FailedSources {
			k.addMessage("This upgrade is not complete, because %s.", failed)
		}
	case !c.apt.HasLists():
		k.addMessage("apt has no package lists yet. golem upgrade fetches them first.")
	case !aptget.ListsOf(w.Host).Updated && w.Host.Scratch == "":
		k.addMessage("This plan rests on apt's lists as they are. golem upgrade updates them first.")
	}
	if err := k.planLeftOut(c); err != nil {
		return err
	}
	if len(c.packages) == 0 {
		return cmp.Or(failedUpdate(w.Host).Err, k.planKernels(w, c))
	}
	if why := watch.Probe(w.Host); why != nil && w.Host.UID == 0 { // a plan without root assumes that root will apply it
		k.record.Unwatched = why.Error()
	}
	if err := k.record.planGRUB(w.Host, c.db); err != nil {
		return err
	}
	for _, p := range c.packages {
		change, err := k.describePackage(ctx, w, c, p)
		if err != nil {
			return err
		}
		k.turn.Changes = append(k.turn.Changes, change)
	}
	if err := k.planKernels(w, c); err != nil {
		return err
	}
	k.planDataBackups(w, c.db, &k.record)
	k.describeRefusal(c)
	k.describeChecks()
	files, err := k.shippedFiles(w.Host, c.db)
	if err != nil {
		return err
	}
	k.files, k.sizes = files, sizesOf(w.Host, files, c.stanzas)
	if err := k.checkRoom(w.Host); err != nil {
		return err
	}
	k.describeOverwritten(w, c.db, files)
	return k.planUnits(ctx, w, c.db, files)
}

// planLeftOut lists the packages that are blocked, unconfigured or without a checkpoint. It returns an error for them if nothing else can
// be upgraded.
func (k *work) planLeftOut(c *chooser) error {
	for _, failure := range c.uncopyable {
		if len(c.packages) == 0 {
			return failure
		}
		k.turn.Upgrade.LeftOut = append(k.turn.Upgrade.LeftOut, fmt.Sprintf("%v; %s.", failure, phrases.HintOf(failure)))
	}
	for _, refusal := range c.refusals {
		switch {
		case len(c.packages) == 0:
			return refusal
		case c.OverridesBlocks:
			k.addMessage("%v.", refusal)
		default:
			k.turn.Upgrade.LeftOut = append(k.turn.Upgrade.LeftOut, fmt.Sprintf("%v; %s.", refusal, phrases.HintOf(refusal)))
		}
	}
	if names := slices.Sorted(maps.Keys(c.unconfigured)); len(names) > 0 {
		if len(c.packages) == 0 {
			return phrases.WrapWithHint(halfDoneError(names), finishDpkgHint)
		}
		k.addMessage("dpkg has not set up %s. apt tries that again.", phrases.AndList(names))
	}
	return nil
}

// describeOverwritten warns of managed files that dpkg will overwrite.
func (k *work) describeOverwritten(w *port.World, db *dpkg.Database, files []string) {
	conffiles := k.conffiles(w.Host, db)
	managed := slices.DeleteFunc(slices.Clone(files), func(at string) bool { return !w.HasPathRecord(at) || conffiles[at] })
	if len(managed) > 0 {
		k.addMessage("A scroll manages %s, which dpkg overwrites. Its next apply repairs that.", port.SomeNames(managed))
	}
}

// conffiles returns the real paths of the packages' configuration files.
func (k *work) conffiles(h *host.Host, db *dpkg.Database) map[string]bool {
	all := map[string]bool{}
	for _, p := range k.record.Packages {
		for _, at := range db.Packages[p.Name].ConffilePaths() {
			all[dpkg.RealPath(h, at)] = true
		}
	}
	return all
}

// planUnits lists in the plan the services that restart, and those that stop because their package is removed.
func (k *work) planUnits(ctx context.Context, w *port.World, db *dpkg.Database, files []string) (err error) {
	if w.Host.UID != 0 {
		k.addMessage("Only root sees all the services that will restart.")
	}
	if k.units, err = unitsOf(w.Host, db, k.record.Names()); err != nil {
		return err
	}
	var going []string
	for _, p := range k.record.Packages {
		if p.To == "" {
			going = append(going, k.units[p.Name]...)
		}
	}
	stops, err := changeset.RunningUnits(ctx, w, going)
	if err != nil {
		return err
	}
	services, err := restart.Find(ctx, w.Host, restart.Query{Files: files, Settings: k.wish.Settings})
	services = slices.DeleteFunc(services, func(s restart.Service) bool { return slices.Contains(stops, s.Unit) })
	k.planRestarts(services)
	for _, name := range k.packagesOfSpared(services) {
		k.expectReboot(name)
	}
	for _, unit := range stops {
		k.turn.Units = append(k.turn.Units, port.UnitEffect{
			Do: "stop", Unit: unit, Key: k.turn.Changes[0].Key, Done: "stopped: its package is removed",
			Reason: "its package goes; unless it is disabled or has a successor, that fails the upgrade",
		})
	}
	return err
}

// describePackage returns a package's plan entry, and adds its risks to the plan.
func (k *work) describePackage(ctx context.Context, w *port.World, c *chooser, p Package) (port.Change, error) {
	change := p.change()
	if next := c.successors[p.Name]; next != "" {
		change.AddNote(next + " takes its place")
	}
	if p.From != "" && p.To != "" {
		edited, err := editedConffiles(w.Host, c.db.Packages[p.Name])
		if err != nil {
			return change, err
		}
		for _, file := range edited {
			k.addMessage("The edited %[1]s stays. If %[2]s brings a new one, that comes as %[1]s%[3]s.", host.Quoted(file), p.Name, distSuffix)
		}
		k.edited = append(k.edited, edited...)
	}
	if why := k.record.whyLoaderStays(w.Host, p.Name); why != "" {
		change.Irreversible = append(change.Irreversible, why)
	}
	k.describeConversion(ctx, w, c.db, p, &change)
	if takesEffectAtBoot(p.Name) && p.To != "" {
		k.expectReboot(p.Name)
	}
	return change, nil
}

func (k *work) expectReboot(name string) {
	if u := k.turn.Upgrade; !slices.Contains(u.RebootFor, name) {
		u.RebootLikely, u.RebootFor = true, append(u.RebootFor, name)
	}
}

// describeChecks explains in the plan whether golem rolls the upgrade back if the checks fail.
func (k *work) describeChecks() {
	if why := k.record.Unwatched; why != "" {
		first := &k.turn.Changes[0]
		first.Irreversible = append(first.Irreversible, "the whole upgrade, since golem cannot watch apt here: "+why)
	}
	const checks = "Afterwards the checks of all scrolls run, and each enabled service that runs now has to run."
	if k.record.WhyItStays() != nil {
		k.addMessage("%s If that fails, golem says so, and the upgrade stays.", checks)
		return
	}
	k.addMessage("%s If that fails, golem rolls the upgrade back.", checks)
}

// distSuffix is the suffix of the packaged version that dpkg writes beside an edited conffile.
const distSuffix = ".dpkg-dist"

// editedConffiles lists a package's conffiles that differ from the shipped version.
func editedConffiles(h *host.Host, p *dpkg.Package) (all []string, err error) {
	for _, c := range p.Conffiles {
		n, err := lstat(h, dpkg.RealPath(h, c.Path))
		if err == nil && !n.Mode().IsRegular() {
			all = append(all, c.Path)
		}
		if err != nil || !n.Mode().IsRegular() {
			continue // dpkg does not recreate a deleted conffile
		}
		sum, err := dpkg.MD5(h, dpkg.RealPath(h, c.Path))
		if err != nil && !errors.Is(err, fs.ErrPermission) {
			return nil, err
		}
		if err == nil && sum != c.MD5 {
			all = append(all, c.Path)
		}
	}
	return all, nil
}

// shippedFiles lists the resolved paths of the packages' current files, without directories. It also sets k.shippers.
func (k *work) shippedFiles(h *host.Host, db *dpkg.Database) ([]string, error) {
	shipment, err := db.ReadShipment(h, k.record.Names())
	if err != nil {
		return nil, err
	}
	k.shippers = shipment.Shippers
	return slices.DeleteFunc(slices.Sorted(maps.Keys(k.shippers)), func(at string) bool { return !isFile(h, at) }), nil
}

// isFile reports whether a path exists and is not a directory. Like dpkg, it treats a symlink to a directory, such as
// /lib, as a directory.
func isFile(h *host.Host, at string) bool {
	if st, err := os.Stat(path.Join(h.Root, at)); err == nil {
		return !st.IsDir()
	}
	_, missing := lstat(h, at)
	return missing == nil
}
