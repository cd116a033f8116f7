package original

import (
	"sync"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
)

// ucfCache has the packages' versions of the files that ucf treats like conffiles.
const ucfCache = "/var/lib/ucf/cache/"

// A dpkgCatalog caches the lists of dpkg and ucf until they change.
type dpkgCatalog struct {
	mu      sync.Mutex
	stamp   stamp
	origins *dpkg.Origins // nil on a host without dpkg
	ucf     map[string]dpkg.Origin
}

// A stamp holds the inode, size and modification time of dpkg's and ucf's databases, to detect an outdated catalog.
type stamp [4][3]int64

func (c *dpkgCatalog) refresh(w *port.World) (bool, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var now stamp
	for i, file := range []string{dpkg.StatusFile, dpkg.DiversionsFile, dpkg.UcfSumsFile, dpkg.UcfOwnersFile} {
		n, err := w.Lstat(file)
		if err != nil {
			return false, err
		}
		now[i] = [3]int64{int64(n.Ino), n.Size, n.Mtime}
	}
	if now == c.stamp {
		return c.origins != nil, nil
	}
	c.stamp, c.origins = stamp{}, nil
	if hasStatus := now[0][1] > 0; !hasStatus {
		return false, nil
	}
	origins, err := dpkg.ReadOrigins(w.Host)
	if err != nil {
		return false, err
	}
	if c.ucf, err = dpkg.ReadUcf(w.Host, origins); err != nil {
		return false, err
	}
	c.stamp, c.origins = now, origins
	return true, nil
}

func (c *dpkgCatalog) origin(at string, onlyConffiles bool) (origin, error) {
	o, err := c.lookUp(at, onlyConffiles)
	return origin{Package: o.Package, Version: o.Version, Sum: o.MD5, Conffile: o.Conffile, Obsolete: o.Obsolete}, err
}

// lookUp avoids reading every package's file list, if it can.
func (c *dpkgCatalog) lookUp(at string, onlyConffiles bool) (dpkg.Origin, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if o := c.origins.Conffile(at); o.Package != "" && !o.Obsolete {
		return o, nil
	}
	if o, ok := c.ucf[at]; ok {
		return o, nil
	}
	if onlyConffiles {
		return c.origins.Conffile(at), nil
	}
	return c.origins.Of(at)
}

// state returns a package's installation status and version.
func (c *dpkgCatalog) state(name string) dpkg.State {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.origins.State(name)
}

func (c *dpkgCatalog) whereabouts(at, name string) (state dpkg.State, divertedTo string, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	divertedTo, err = c.origins.DivertedTo(at, name)
	return c.origins.State(name), divertedTo, err
}

func (*dpkgCatalog) paths(h *host.Host) (func(string) bool, error) {
	owners, err := dpkg.Owners(h, nil)
	return func(at string) bool { return owners[at] != "" }, err
}

func (*dpkgCatalog) habits() habits {
	return habits{
		newSuffixes:   []string{".dpkg-dist", ".ucf-dist"},
		copySuffixes:  []string{".dpkg-bak", ".dpkg-old", ".dpkg-dist", ".ucf-old", ".ucf-dist"},
		keepsMetadata: true,
		reinstall:     "run: apt-get reinstall", reinstallConffile: "run: apt-get reinstall -o Dpkg::Options::=--force-confask",
	}
}
