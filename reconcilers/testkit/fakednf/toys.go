// Package fakednf simulates rpm, and dnf behind golem's driver, on a host's files. It has some of the toy packages of the
// booted rpm host. Its test holds it to testdata/answers.txtar, which a story records from the real programs.
package fakednf

import (
	"slices"
	"strings"

	"golem/reconcilers/system/libdnf"
)

// An RPM is a package's content. Its JSON is the package's file.
type RPM struct {
	libdnf.Package
	Source string
	// Requires has names, and "NAME = VERSION".
	Requires, Recommends, Conflicts, Obsoletes, Provides []string
	Files                                                []File
	IsKernel, IsUnsigned, FailsInPost                    bool
}

// A File is a regular file of a package.
type File struct {
	Path, Text            string
	IsConfig, IsNoReplace bool
}

func (p *RPM) meets(dependency string) bool {
	name, version, hasVersion := strings.Cut(dependency, " = ")
	return (name == p.Name && (!hasVersion || version == p.Version)) || slices.Contains(p.Provides, dependency)
}

func (p *RPM) file(path string) *File {
	if at := slices.IndexFunc(p.Files, func(f File) bool { return f.Path == path }); at >= 0 {
		return &p.Files[at]
	}
	return nil
}

const release = "-1.el9"

func toy(name, version string, edit func(*RPM)) *RPM {
	p := &RPM{Package: libdnf.Package{Name: name, Version: version + release, Arch: "noarch"}, Source: name}
	p.Files = []File{{Path: "/usr/share/toys/" + name + "-" + version, Text: version + "\n"}}
	if edit != nil {
		edit(p)
	}
	return p
}

// toys are all packages, each name's oldest version first.
var toys = func() (all []*RPM) {
	for _, v := range []string{"1.0", "2.0"} {
		all = append(all, toy("shop", v, func(p *RPM) {
			p.Requires, p.Recommends = []string{"shop-libs = " + v + release}, []string{"shop-doc"}
			if v != "1.0" {
				p.Requires = append(p.Requires, "shop-extra")
			}
			p.Files = []File{
				{Path: "/etc/shop/defaults.conf", Text: "defaults=" + v + "\n", IsConfig: true},
				{Path: "/etc/shop/shop.conf", Text: "port=80\nworkers=2\nsince=" + v + "\n", IsConfig: true, IsNoReplace: true},
			}
		}), toy("shop-libs", v, func(p *RPM) { p.Source, p.Files = "shop", []File{{Path: "/usr/share/shop/lib", Text: v + "\n"}} }))
	}
	for _, v := range []string{"1", "2", "3", "4"} {
		all = append(all, toy("toy-kernel", v, func(p *RPM) { p.IsKernel = true }))
	}
	return append(all,
		toy("shop-doc", "1.0", nil), toy("shop-extra", "1.0", nil), toy("oldtool", "1.0", nil),
		toy("addon", "1.0", func(p *RPM) { p.Requires = []string{"shop"} }),
		toy("clash", "1.0", func(p *RPM) { p.Conflicts = []string{"shop"} }),
		toy("newtool", "2.0", func(p *RPM) { p.Obsoletes, p.Provides = []string{"oldtool"}, []string{"oldtool"} }),
		toy("badpost", "1.0", func(p *RPM) { p.FailsInPost = true }),
		toy("unsigned", "1.0", func(p *RPM) { p.IsUnsigned = true }),
	)
}()

// unsimulatedPaths are the further paths that the real toys list.
var unsimulatedPaths = map[string][]string{
	"shop":      {"/etc/shop", "/etc/shop/key", "/usr/bin/shop", "/usr/lib/systemd/system/shop.service", "/usr/lib/sysusers.d/shop.conf", "/var/lib/shop"},
	"shop-libs": {"/usr/share/shop"},
}

// Key is the key that signed the toys.
var Key = libdnf.Key{
	ID: "0123abcd", Fingerprint: "AAAABBBBCCCCDDDDEEEEFFFF000011110123ABCD", User: "toys@example.invalid",
	URL: "file:///etc/pki/rpm-gpg/RPM-GPG-KEY-toys", Repositories: []string{repository}, Armor: "the toys' key",
}

const repository = "toys"

// A set is a list of packages in the order of toys.
type set []*RPM

// toysNamed returns the toys for texts like "shop-1.0".
func toysNamed(names ...string) set {
	return set(toys).where(func(p *RPM) bool { return slices.Contains(names, strings.TrimSuffix(p.Name+"-"+p.Version, release)) })
}

func (s set) where(keep func(*RPM) bool) set {
	return slices.DeleteFunc(slices.Clone(s), func(p *RPM) bool { return !keep(p) })
}

func (s set) has(p *RPM) bool { return slices.Contains(s, p) }

func (s set) with(more ...*RPM) set {
	return set(toys).where(func(p *RPM) bool { return s.has(p) || slices.Contains(more, p) })
}

func (s set) without(others ...*RPM) set {
	return s.where(func(p *RPM) bool { return !slices.Contains(others, p) })
}

func (s set) named(name string) set {
	return s.where(func(p *RPM) bool { return p.Name == name || p.Name+"."+p.Arch == name })
}

func (s set) meeting(dependency string) set {
	return s.where(func(p *RPM) bool { return p.meets(dependency) })
}

func (s set) of(packages []libdnf.Package) set {
	return s.where(func(p *RPM) bool {
		return slices.ContainsFunc(packages, func(q libdnf.Package) bool { return q.NEVRA() == p.NEVRA() })
	})
}

func (s set) nevras() (all []string) {
	for _, p := range s {
		all = append(all, p.NEVRA())
	}
	slices.Sort(all)
	return all
}

func isNewer(p, than *RPM) bool { return slices.Index(toys, p) > slices.Index(toys, than) }
