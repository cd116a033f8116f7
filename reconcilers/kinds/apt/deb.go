package apt

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/apt/txn"
	"golem/reconcilers/port"
	"golem/reconcilers/system/aptget"
	"golem/reconcilers/system/dpkg"
)

// debName is the name of a package file in apt's cache.
func debName(name, version, arch string) string {
	return name + "_" + strings.ReplaceAll(version, ":", "%3a") + "_" + arch + ".deb"
}

// writeDeb extracts a .deb file from the journal into dir, so that apt can install it, and returns its path.
func (v view) writeDeb(dir, resource, version string, d txn.Deb) (string, error) {
	if d.File != "" {
		return d.File, nil
	}
	name, _ := v.db.Split(resource)
	file := filepath.Join(dir, debName(name, version, d.Arch))
	var src io.ReadCloser
	src, _, err := v.w.Blobs.OpenBlob(d.Blob)
	if own := sourcesOf(v.w.Host).fileOf(d); err != nil && own != "" {
		src, err = os.Open(own)
	}
	if err != nil {
		return "", fmt.Errorf("write out %s %s: %w", resource, version, err)
	}
	defer src.Close()
	dst, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err == nil {
		_, err = dst.ReadFrom(src)
		err = errors.Join(err, dst.Close())
	}
	return file, host.Wrap(err, "write out", resource)
}

// cachedDeb returns the path on the host of a package file in apt's cache; "" if there is none.
func (v view) cachedDeb(resource, version string) string {
	name, arch := v.db.Split(resource)
	for _, a := range []string{arch, "all"} {
		path := "/var/cache/apt/archives/" + debName(name, version, a)
		if f, err := v.w.Host.OpenAt(path); err == nil {
			_ = f.Close()
			return path
		}
	}
	return ""
}

// downloadTogether downloads several .deb files with one call of apt. It ignores a refusal by apt, because findDeb then
// retries each file and reports the one that fails.
func (v view) downloadTogether(dir string, pinned []string) error {
	if len(pinned) < 2 {
		return nil
	}
	err := v.apt().Download(dir, pinned...)
	if said := (*aptget.Error)(nil); errors.As(err, &said) {
		return nil
	}
	return err
}

// findDeb returns the path of a .deb file in apt's cache or in dir. It downloads the file if neither has it.
func (v view) findDeb(dir, resource, version string) (string, error) {
	if path := v.cachedDeb(resource, version); path != "" {
		return filepath.Join(v.w.Host.Root, path), nil
	}
	name, arch := v.db.Split(resource)
	for _, a := range []string{arch, "all"} {
		file := filepath.Join(dir, debName(name, version, a))
		if _, err := os.Stat(file); err == nil {
			return file, nil
		}
	}
	dir, err := os.MkdirTemp(dir, "download")
	if err != nil {
		return "", fmt.Errorf("fetch %s %s: %w", resource, version, err)
	}
	if err := v.apt().Download(dir, resource+"="+version); err != nil {
		return "", err
	}
	found, err := filepath.Glob(filepath.Join(dir, "*.deb"))
	if err != nil || len(found) != 1 {
		return "", fmt.Errorf("fetch %s %s: apt-get download left %d files", resource, version, len(found))
	}
	return found[0], nil
}

// captureDeb stores the .deb file of the installed version in the journal. It returns nil if that version is no longer
// available; the plan has warned of that.
func (v view) captureDeb(store port.Store, dir, resource string, p *dpkg.Package) (*txn.Deb, error) {
	file, err := v.findDeb(dir, resource, p.Version)
	if failed := (*host.CommandError)(nil); errors.As(err, &failed) && failed.Code > 0 {
		if has, asked := v.apt().Archived(resource, p.Version); asked == nil && !has {
			return nil, nil
		}
		return nil, fmt.Errorf("fetch %s %s, so that it can be brought back: %w", p.Name, p.Version, err)
	}
	if err != nil {
		return nil, err
	}
	f, err := os.Open(file)
	if err != nil {
		return nil, fmt.Errorf("fetch %s %s: %w", p.Name, p.Version, err)
	}
	hash, err := store.PutFile(f, "")
	if err := errors.Join(err, f.Close()); err != nil {
		return nil, host.Wrap(err, "keep", p.Name+" "+p.Version)
	}
	return &txn.Deb{Blob: hash, Arch: p.Arch}, nil
}
