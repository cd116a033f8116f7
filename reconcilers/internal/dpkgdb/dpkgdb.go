// Package dpkgdb reads dpkg's database from its files. So it also works on a copy of the host, where no command runs.
package dpkgdb

import (
	"errors"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
)

// The files of dpkg's database.
const (
	Dir     = "/var/lib/dpkg"
	Status  = Dir + "/status"
	infoDir = Dir + "/info"
)

// read returns the content of a file; none if it does not exist.
func read(h *host.Host, file string) (string, error) {
	f, err := h.OpenAt(file)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	defer f.Close()
	text, err := io.ReadAll(f)
	return string(text), host.Wrap(err, "read", file)
}

// Owners returns the package that ships each path, for some packages or, with nil, for all. A package's own files in
// dpkg's database count as its paths. On a host with a merged /usr, a path has both of its names.
func Owners(h *host.Host, packages []string) (map[string]string, error) {
	files, err := h.ReadDir(infoDir)
	if err != nil {
		return nil, err
	}
	owners := map[string]string{}
	for _, file := range files {
		name, _, _ := strings.Cut(strings.TrimSuffix(file, path.Ext(file)), ":")
		if path.Ext(file) == "" || packages != nil && !slices.Contains(packages, name) {
			continue
		}
		owners[path.Join(infoDir, file)] = name
		if path.Ext(file) != ".list" {
			continue
		}
		list, err := read(h, path.Join(infoDir, file))
		if err != nil {
			return nil, err
		}
		for line := range strings.Lines(list) {
			at := strings.TrimSuffix(line, "\n")
			owners[at] = name
			if top, _, _ := strings.Cut(strings.TrimPrefix(at, "/"), "/"); top == "bin" || top == "sbin" || strings.HasPrefix(top, "lib") {
				owners["/usr"+at] = name
			}
		}
	}
	return owners, nil
}
