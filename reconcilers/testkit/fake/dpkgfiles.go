package fake

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
)

// put records a package as unpacked. It keeps the previous version's automatic mark and configuration files.
func (m *Machine) put(id string, p *Package) {
	i := &Installed{Package: p, Want: "install", Status: "unpacked"}
	if was := m.Packages[id]; was != nil {
		i.Auto, i.Shipped = was.Auto, was.Shipped
	}
	m.Packages[id] = i
}

// unpack simulates dpkg --unpack.
func (m *Machine) unpack(id string, p *Package) error {
	old, err := m.listOf(id)
	if err != nil {
		return err
	}
	m.put(id, p)
	m.Packages[id].Status = "half-installed"
	if err := m.step("unpack " + id); err != nil {
		return err
	}
	m.Packages[id].Status = "unpacked"
	return m.unpackFiles(id, p, old)
}

// unpackFiles writes a package's entries in /var/lib/dpkg/info, and its non-configuration files. The last argument lists
// the previous version's paths; those that the package no longer ships are removed.
func (m *Machine) unpackFiles(id string, p *Package, old []string) error {
	files := slices.Concat(p.Files, slices.Collect(maps.Keys(p.Ships)), slices.Collect(maps.Keys(p.Conffiles)))
	files = append(files, slices.Collect(maps.Keys(m.Packages[id].Shipped))...) // dpkg keeps listing obsolete configuration
	list := slices.Clone(files)
	var sums strings.Builder
	var err error
	for _, at := range files {
		for dir := path.Dir(at); len(dir) > 1; dir = path.Dir(dir) {
			list = append(list, dir)
		}
		if !slices.Contains(p.Files, at) {
			err = errors.Join(err, m.mkdirAll(path.Dir(at)))
		}
	}
	for _, at := range slices.Sorted(maps.Keys(p.Ships)) {
		fmt.Fprintf(&sums, "%s  %s\n", md5Text(p.Ships[at]), at[1:])
		err = errors.Join(err, m.write(m.diverted(at, p.Name), p.Ships[at]))
	}
	list = slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(list))), func(at string) bool { return at == "/" })
	notes := map[string]string{"md5sums": sums.String(), "postinst": p.Postinst, "prerm": p.Prerm, "postrm": p.Postrm}
	for name, text := range notes {
		if text == "" {
			err = errors.Join(err, m.drop(infoFile(id, name)))
		} else {
			err = errors.Join(err, m.write(infoFile(id, name), text))
		}
	}
	_, removeErr := m.removeListed(id, slices.DeleteFunc(old, func(at string) bool { return slices.Contains(list, at) }))
	return errors.Join(err, removeErr, m.writeList(id, list), m.takeOver(id, files))
}

// takeOver removes a package's files from the file lists of the packages that it replaces.
func (m *Machine) takeOver(id string, files []string) error {
	for other, i := range m.Packages {
		replaced := slices.ContainsFunc(relations(m.Packages[id].Replaces), func(any []relation) bool { return any[0].name == i.Name })
		if other == id || !replaced {
			continue
		}
		list, err := m.listOf(other)
		if err != nil {
			return err
		}
		for _, at := range files {
			if text, has := i.Shipped[at]; has {
				if m.Packages[id].Shipped == nil {
					m.Packages[id].Shipped = map[string]string{}
				}
				m.Packages[id].Shipped[at] = text
				delete(i.Shipped, at)
			}
		}
		if err := m.writeList(other, slices.DeleteFunc(list, func(at string) bool { return slices.Contains(files, at) })); err != nil {
			return err
		}
	}
	return nil
}

func infoFile(id, name string) string { return "/var/lib/dpkg/info/" + id + "." + name }

func (m *Machine) listOf(id string) ([]string, error) { return m.lines(infoFile(id, "list")) }

func (m *Machine) writeList(id string, list []string) error {
	return m.write(infoFile(id, "list"), joinLines(list))
}

// removeListed removes a package's paths, except configuration files, non-empty directories, and paths that another
// package lists. It returns the paths that remain for a purge.
func (m *Machine) removeListed(id string, list []string) (left []string, err error) {
	others := map[string]bool{}
	for other := range m.Packages {
		paths, err := m.listOf(other)
		if err != nil {
			return nil, err
		}
		for _, at := range paths {
			others[m.diverted(at, other)] = others[m.diverted(at, other)] || other != id
		}
	}
	for _, at := range slices.Backward(list) {
		place := m.diverted(at, id)
		_, isConffile := m.Packages[id].Shipped[at]
		isBase := slices.Contains(baseDirs, at) || slices.Contains(m.Packages[id].Files, at)
		if !isConffile && !isBase && !others[place] {
			if err := m.drop(place); err != nil {
				return nil, err
			}
		}
		if info, missing := os.Lstat(m.path(place)); isConffile || (missing == nil && info.IsDir()) {
			left = append(left, at)
		}
	}
	slices.Sort(left)
	return left, nil
}

// baseDirs are never removed, because an essential package owns them on a real host.
var baseDirs = []string{"/etc", "/usr", "/usr/bin", "/usr/share", "/var", "/var/lib"}

// configure simulates dpkg --configure for one package. It returns dpkg's error message if the postinst fails.
func (m *Machine) configure(id string) (said string, err error) {
	i := m.Packages[id]
	i.Status = "half-configured"
	if err := m.step("configure " + id); err != nil {
		return "", err
	}
	for p, text := range i.Conffiles {
		if err := m.conffile(i, p, text); err != nil {
			return "", err
		}
	}
	if i.FailsToConfigure {
		return "dpkg: error processing package " + id + " (--configure):\n installed " + id + " package post-installation script subprocess returned error exit status 3\n", nil
	}
	m.author = i.Name
	for p, text := range i.Makes {
		err = errors.Join(err, m.write(p, text))
	}
	if err := errors.Join(err, m.script(i.Package, i.Postinst)); err != nil {
		return "", err
	}
	i.Status = "installed"
	return "", nil
}

// conffile installs a configuration file like --force-confdef --force-confold: a modified or pre-existing file stays.
func (m *Machine) conffile(i *Installed, p, text string) error {
	shipped, known := i.Shipped[p]
	if i.Shipped == nil {
		i.Shipped = map[string]string{}
	}
	i.Shipped[p] = text
	p = m.diverted(p, i.Name)
	have, err := os.ReadFile(m.path(p))
	switch {
	case errors.Is(err, fs.ErrNotExist) && known && shipped == text:
		return nil // dpkg does not restore a deleted configuration file
	case errors.Is(err, fs.ErrNotExist):
		return m.write(p, text)
	case err != nil:
		return err
	case string(have) == text:
		return nil
	case known && string(have) == shipped:
		return m.write(p, text)
	case known && shipped == text:
		return nil // the file was edited locally, and the package's version is unchanged
	}
	return m.write(p+".dpkg-dist", text)
}

// remove simulates dpkg --remove, or --purge if purge is true.
func (m *Machine) remove(id string, purge bool) error {
	i := m.Packages[id]
	if i.Status != "config-files" {
		i.Status = "half-configured"
		if err := m.step("remove " + id); err != nil {
			return err
		}
		if err := errors.Join(m.script(i.Package, i.Prerm), m.removeFiles(id)); err != nil {
			return err
		}
		i.Want, i.Status, i.Auto = "deinstall", "config-files", false
		if len(i.Shipped) == 0 && i.Postrm == "" {
			purge = true // without configuration files or a postrm, dpkg forgets the package at once
		}
	}
	if !purge {
		return nil
	}
	if err := m.step("purge " + id); err != nil {
		return err
	}
	for p := range i.Shipped {
		p = m.diverted(p, i.Name)
		if err := errors.Join(m.drop(p), m.drop(p+".dpkg-dist")); err != nil {
			return err
		}
	}
	if err := errors.Join(m.script(i.Package, i.Postrm), m.removeFiles(id)); err != nil {
		return err
	}
	delete(m.Packages, id)
	return errors.Join(m.drop(infoFile(id, "list")), m.drop(infoFile(id, "postrm")))
}

// removeFiles removes a package's non-configuration files. In /var/lib/dpkg/info, it keeps only the files that a purge needs.
func (m *Machine) removeFiles(id string) error {
	list, err := m.listOf(id)
	if err == nil {
		list, err = m.removeListed(id, list)
	}
	for _, name := range []string{"md5sums", "postinst", "prerm"} {
		err = errors.Join(err, m.drop(infoFile(id, name)))
	}
	return errors.Join(err, m.writeList(id, list))
}
