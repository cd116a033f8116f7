package upgrade

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/dpkg"
	"golem/reconcilers/internal/restart"
	"golem/reconcilers/internal/watch"
	"golem/reconcilers/packages/internal/apt"
	"golem/reconcilers/port"
)

// planUpgrade works out the turn of an upgrade.
func (k *work) planUpgrade(ctx context.Context, w *port.World) error {
	c, err := choose(ctx, w, k.wish)
	if err != nil {
		return err
	}
	k.call, k.record = c.call, Record{Native: c.db.Native, Packages: c.packages}
	var others int
	if k.turn.Upgrade.KeptBack, others = c.keptBack(); others > 0 {
		k.note("Without --security, golem upgrade has newer versions for %s.", port.Counted(others, "more package"))
	}
	switch {
	case !c.apt.HasLists():
		k.note("apt has no package lists yet. golem upgrade fetches them first.")
	case !apt.ListsOf(w.Host).Updated && w.Host.Scratch == "":
		k.note("This plan rests on apt's lists as they are. golem upgrade updates them first.")
	}
	if len(c.packages) == 0 {
		return nil
	}
	if why := watch.Probe(w.Host); why != nil && w.Host.UID == 0 { // another user's plan is for root to carry out
		k.record.Unwatched = why.Error()
	}
	for _, p := range c.packages {
		change, err := k.tell(w, c, p)
		if err != nil {
			return err
		}
		k.turn.Changes = append(k.turn.Changes, change)
	}
	k.tellAfterwards()
	files, err := k.shippedFiles(w.Host, c.db)
	if err != nil {
		return err
	}
	k.sizes = sizesOf(w.Host, files, c.stanzas)
	if err := k.checkRoom(w.Host); err != nil {
		return err
	}
	services, err := restart.Find(ctx, w.Host, restart.Query{Files: files})
	k.planRestarts(services)
	return err
}

// tell returns a package's change, and notes its risks.
func (k *work) tell(w *port.World, c *chooser, p Package) (port.Change, error) {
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
			change.AddNote(fmt.Sprintf("the edited %[1]s stays, and a new one comes as %[1]s%[2]s", host.Quoted(file), distSuffix))
		}
	}
	if isBootLoader(p.Name) {
		change.Irreversible = append(change.Irreversible, "a boot loader is never rolled back")
	}
	if dir := convertsData(w, p); dir != "" {
		k.record.Converts = append(k.record.Converts, fmt.Sprintf("the data of %s in %s", p.Name, dir))
		change.Irreversible = append(change.Irreversible, fmt.Sprintf("the new version may convert its data in %s; back that up first", dir))
	}
	if takesEffectAtBoot(p.Name) && p.To != "" {
		k.expectReboot(p.Name)
	}
	return change, nil
}

func (k *work) expectReboot(name string) {
	k.turn.Upgrade.RebootLikely, k.turn.Upgrade.RebootFor = true, append(k.turn.Upgrade.RebootFor, name)
}

// tellAfterwards says what golem does if the upgrade breaks something.
func (k *work) tellAfterwards() {
	if why := k.record.Unwatched; why != "" {
		first := &k.turn.Changes[0]
		first.Irreversible = append(first.Irreversible, "the whole upgrade, since golem cannot watch apt here: "+why)
	}
	const checks = "Afterwards the checks of all scrolls run, and each enabled service that runs now has to run."
	if k.record.WhyItStays() != nil {
		k.note("%s If that fails, golem says so, and the upgrade stays.", checks)
		return
	}
	k.note("%s If that fails, golem rolls the upgrade back.", checks)
}

// distSuffix ends the name under which dpkg puts its own version beside an edited configuration file.
const distSuffix = ".dpkg-dist"

// editedConffiles lists the configuration files of a package that are not as it shipped them.
func editedConffiles(h *host.Host, p *dpkg.Package) (all []string, err error) {
	for _, c := range p.Conffiles {
		n, err := lstat(h, dpkg.RealPath(h, c.Path))
		if err != nil || !n.Mode().IsRegular() {
			continue // dpkg asks nothing about one that is gone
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

// shippedFiles lists the real paths that the packages have now, without directories.
func (k *work) shippedFiles(h *host.Host, db *dpkg.Database) ([]string, error) {
	shipment, err := db.ReadShipment(h, k.record.names())
	if err != nil {
		return nil, err
	}
	var files []string
	for at := range shipment.Shippers {
		if st, err := lstat(h, at); err == nil && !st.IsDir() {
			files = append(files, at)
		}
	}
	slices.Sort(files)
	return files, nil
}
