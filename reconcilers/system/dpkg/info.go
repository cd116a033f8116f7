package dpkg

import (
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
)

// An InfoFile is a file that dpkg keeps for one package.
type InfoFile struct {
	Owner string // the package's name, or "name:arch" if several architectures can be installed
	Kind  string // "list", "md5sums", or the name of a script, like "postrm"
}

// InfoFiles lists the files of all packages, sorted by file name.
func InfoFiles(h *host.Host) ([]InfoFile, error) {
	names, err := h.ReadDir(InfoDir)
	var all []InfoFile
	for _, name := range slices.Sorted(slices.Values(names)) {
		if owner, kind, ok := strings.CutLast(name, "."); ok {
			all = append(all, InfoFile{owner, kind})
		}
	}
	return all, err
}

// Path returns the file's path on the host.
func (f InfoFile) Path() string { return path.Join(InfoDir, f.Owner+"."+f.Kind) }

// An Info reads a package's files in /var/lib/dpkg/info. It lists the file name prefixes to try, like "libc6:amd64" and
// "libc6".
type Info []string

// Info returns the reader of the package's InfoFiles.
func (p *Package) Info() Info { return Info{p.Name + ":" + p.Arch, p.Name} }

// Script returns a maintainer script, like "postrm"; "" if the package has none.
func (i Info) Script(h *host.Host, name string) (string, error) { return i.read(h, name) }

func (i Info) read(h *host.Host, kind string) (string, error) {
	for _, owner := range i {
		if text, err := readFile(h, InfoFile{owner, kind}.Path()); text != "" || err != nil {
			return text, err
		}
	}
	return "", nil
}

// Paths returns the package's list of files and directories. dpkg lists the root as "/.".
func (i Info) Paths(h *host.Host) ([]string, error) {
	list, err := i.read(h, "list")
	if list == "" {
		return nil, err
	}
	return strings.Split(strings.TrimSuffix(list, "\n"), "\n"), err
}

// A Checksum is the MD5 sum that a package shipped a file with.
type Checksum struct{ Path, MD5 string }

// Checksums returns the sums of the package's files, in dpkg's order.
func (i Info) Checksums(h *host.Host) ([]Checksum, error) {
	text, err := i.read(h, "md5sums")
	var all []Checksum
	for line := range strings.SplitSeq(text, "\n") {
		if sum, name, ok := strings.Cut(line, "  "); ok {
			all = append(all, Checksum{"/" + name, sum})
		}
	}
	return all, err
}

// OwnedPaths returns the paths that dpkg replaces with the package. That excludes its configuration files, and the paths
// that another package took over or diverted.
func (p *Package) OwnedPaths(h *host.Host) (map[string]bool, error) {
	paths, err := p.Info().Paths(h)
	if err != nil {
		return nil, err
	}
	owned := map[string]bool{}
	for _, at := range paths {
		owned[at] = true
	}
	for _, c := range p.Conffiles {
		delete(owned, c.Path)
	}
	diversions, err := ReadDiversions(h)
	for _, d := range diversions {
		if d.By != p.Name {
			delete(owned, d.Path)
		}
	}
	return owned, err
}

// Owners maps each path of the given packages (nil for all) to the package that ships it, including the InfoFiles. A
// path under /bin, /sbin or /lib* is also listed under /usr.
func Owners(h *host.Host, packages []string) (map[string]string, error) {
	files, err := InfoFiles(h)
	if err != nil {
		return nil, err
	}
	owners := map[string]string{}
	for _, file := range files {
		name, _, _ := strings.Cut(file.Owner, ":")
		if packages != nil && !slices.Contains(packages, name) {
			continue
		}
		owners[file.Path()] = name
		if file.Kind != "list" {
			continue
		}
		paths, err := Info{file.Owner}.Paths(h)
		if err != nil {
			return nil, err
		}
		for _, at := range paths {
			owners[at] = name
			if mayMoveToUsr(at) {
				owners["/usr"+at] = name
			}
		}
	}
	return owners, nil
}
