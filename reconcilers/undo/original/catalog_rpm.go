package original

import (
	"context"
	"errors"
	"os/exec"
	"slices"
	"sync"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/system/rpm"
)

// An rpmCatalog caches the files of rpm's packages until the database changes.
type rpmCatalog struct {
	mu        sync.Mutex
	stamp     rpm.Stamp
	shipment  *rpm.Shipment // nil on a host without rpm
	installed func() ([]rpm.Package, error)
}

// refresh finds no database in a file tree, and in an image without the program rpm.
func (c *rpmCatalog) refresh(w *port.World) (bool, error) {
	h := w.Host
	if !h.Booted {
		return false, nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	now, err := rpm.StampOf(h)
	if err != nil || now == (rpm.Stamp{}) {
		return false, err
	}
	if now == c.stamp {
		return true, nil
	}
	shipment, err := rpm.ReadShipment(context.Background(), h)
	if errors.Is(err, exec.ErrNotFound) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	c.stamp, c.shipment = now, shipment
	c.installed = sync.OnceValues(func() ([]rpm.Package, error) { return rpm.Installed(context.Background(), h) })
	return true, nil
}

func (c *rpmCatalog) origin(at string, onlyConffiles bool) (origin, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, f := range slices.Backward(c.shipment.At(at)) { // of two versions, the later one has written the file
		if f.IsConfig || !onlyConffiles {
			return origin{Package: f.Package.Name, Version: f.Package.EVR(), Sum: f.Digest, Conffile: f.IsConfig}, nil
		}
	}
	return origin{}, nil
}

func (c *rpmCatalog) whereabouts(_, name string) (state dpkg.State, divertedTo string, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	all, err := c.installed()
	if i := slices.IndexFunc(all, func(p rpm.Package) bool { return p.Name == name }); i >= 0 {
		return dpkg.InstalledState(all[i].EVR()), "", err
	}
	return dpkg.AbsentState(), "", err
}

func (c *rpmCatalog) paths(*host.Host) (func(string) bool, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	shipment := c.shipment
	return func(at string) bool { return len(shipment.At(at)) > 0 }, nil
}

func (*rpmCatalog) habits() habits {
	return habits{
		newSuffixes: []string{".rpmnew"}, copySuffixes: []string{".rpmsave", ".rpmorig", ".rpmnew"},
		reinstall: "run: dnf reinstall", reinstallConffile: "move the file away, and run: dnf reinstall",
	}
}
