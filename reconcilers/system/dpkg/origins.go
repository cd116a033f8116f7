package dpkg

import (
	"crypto/md5"
	"slices"
	"strings"

	"golem/reconcilers/host"
)

// An Origin is the package that ships a path. The zero value means that no package does.
type Origin struct {
	Package, Version string
	// MD5 is the sum of the shipped file; "" for a link, a directory, and a conffile that is not configured yet.
	MD5 string
	// Conffile means that an upgrade keeps edits. Obsolete means that dpkg only remembers it from an older version.
	Conffile, Obsolete bool
}

// Origins looks up the Origin of symlink-free paths. It reads the packages' file lists and checksums lazily. It is not
// safe for concurrent use.
type Origins struct {
	h          *host.Host
	paragraphs map[string]string // the status file's entries, by package name
	diversions map[string]Diversion
	conffiles  map[string]Origin
	lists      []*listing // nil until they are read
	searches   int
	listed     map[string]*listing // each path's file list; built only after many lookups
	merged     map[string]bool     // whether a directory like /lib is a link into /usr
}

// A listing is one package's list of paths.
type listing struct {
	owner string            // the package, as "name" or "name:arch"
	text  string            // each path ends with a newline
	sums  map[string]string // nil until they are read
}

// ReadOrigins reads the status file and the diversions.
func ReadOrigins(h *host.Host) (*Origins, error) {
	status, err := readFile(h, StatusFile)
	if err != nil {
		return nil, err
	}
	diversions, err := ReadDiversions(h)
	if err != nil {
		return nil, err
	}
	o := &Origins{
		h: h, paragraphs: map[string]string{}, diversions: map[string]Diversion{},
		conffiles: map[string]Origin{}, merged: map[string]bool{},
	}
	for _, d := range diversions {
		o.diversions[d.Path] = d
	}
	for paragraph := range strings.SplitSeq(status, "\n\n") {
		first, _, _ := strings.Cut(paragraph, "\n")
		o.paragraphs[strings.TrimPrefix(first, "Package: ")] = paragraph
		if strings.Contains(paragraph, "\nConffiles:") {
			o.addConffiles(Fields(paragraph))
		}
	}
	return o, nil
}

func (o *Origins) addConffiles(fields map[string]string) {
	for line := range strings.SplitSeq(fields["Conffiles"], "\n") {
		words := strings.Fields(line) // the path, which may contain spaces, the sum, and flags
		if len(words) < 2 || slices.Contains(words, "remove-on-upgrade") {
			continue
		}
		origin := Origin{Package: fields["Package"], Version: fields["Version"], Conffile: true}
		if words[len(words)-1] == "obsolete" {
			origin.Obsolete, words = true, words[:len(words)-1]
		}
		if sum := words[len(words)-1]; len(sum) == 2*md5.Size {
			origin.MD5 = sum
		}
		at := o.placeOf(strings.Join(words[:len(words)-1], " "), origin.Package)
		if _, taken := o.conffiles[at]; !taken || !origin.Obsolete {
			o.conffiles[at] = origin
		}
	}
}

// placeOf returns where dpkg unpacks a path of a package.
func (o *Origins) placeOf(listed, name string) string {
	if d, ok := o.diversions[listed]; ok && d.By != name {
		return d.To
	}
	return listed
}

// State returns the state of a package, by its name.
func (o *Origins) State(name string) State {
	fields := Fields(o.paragraphs[name])
	if fields["Status"] == "" {
		return AbsentState()
	}
	return parseState(fields["Status"], fields["Version"])
}

// Conffile returns the Origin of a path only if it is a conffile. It reads nothing.
func (o *Origins) Conffile(at string) Origin { return o.conffiles[at] }

// Of returns the Origin of a path.
func (o *Origins) Of(at string) (Origin, error) {
	names, err := o.namesOf(at)
	if err != nil {
		return Origin{}, err
	}
	for _, name := range names {
		if origin, ok := o.conffiles[name]; ok {
			return origin, nil
		}
	}
	if err := o.readLists(); err != nil {
		return Origin{}, err
	}
	for _, name := range names {
		if l := o.listingOf(name); l != nil {
			return o.originIn(l, name)
		}
	}
	return Origin{}, nil
}

// DivertedTo returns the location to which the named package's file at a path is diverted, or "" if it is not diverted.
func (o *Origins) DivertedTo(at, name string) (string, error) {
	names, err := o.namesOf(at)
	for _, listed := range names {
		if to := o.placeOf(listed, name); to != listed {
			return to, err
		}
	}
	return "", err
}

// namesOf returns the names by which dpkg may know a real path. With a merged /usr, /usr/bin/sh is also /bin/sh.
func (o *Origins) namesOf(at string) ([]string, error) {
	rest, inUsr := strings.CutPrefix(at, "/usr/")
	top, _, _ := strings.Cut(rest, "/")
	canMerge := top == "bin" || top == "sbin" || strings.HasPrefix(top, "lib")
	if !inUsr || !canMerge {
		return []string{at}, nil
	}
	if _, known := o.merged[top]; !known {
		dirs := o.h.NewDirs()
		defer dirs.Close()
		n, err := o.h.Observe(dirs, "/"+top, 0)
		if err != nil {
			return nil, err
		}
		o.merged[top] = n.Type == host.Link
	}
	if o.merged[top] {
		return []string{at, "/" + rest}, nil
	}
	return []string{at}, nil
}

func (o *Origins) readLists() error {
	if o.lists != nil {
		return nil
	}
	files, err := InfoFiles(o.h)
	if err != nil {
		return err
	}
	lists := []*listing{}
	for _, file := range files {
		if file.Kind != "list" {
			continue
		}
		text, err := readFile(o.h, file.Path())
		if err != nil {
			return err
		}
		if !strings.HasSuffix(text, "\n") {
			text += "\n"
		}
		lists = append(lists, &listing{owner: file.Owner, text: text})
	}
	o.lists = lists
	return nil
}

// fewSearches is the number of linear searches after which building an index of all paths is cheaper.
const fewSearches = 16

// listingOf returns the file list of the package that ships a path, or nil.
func (o *Origins) listingOf(at string) *listing {
	o.searches++
	if o.searches <= fewSearches {
		return o.search(at)
	}
	if o.listed == nil {
		o.listed = map[string]*listing{}
		for _, l := range o.lists {
			name := l.name()
			for listed := range strings.SplitSeq(l.text, "\n") {
				o.listed[o.placeOf(listed, name)] = l
			}
		}
	}
	return o.listed[at]
}

func (o *Origins) search(at string) *listing {
	names := []string{at}
	for _, d := range o.diversions {
		if d.To == at {
			names = append(names, d.Path)
		}
	}
	for _, l := range slices.Backward(o.lists) { // the last match wins, as in the index
		for _, listed := range names {
			isListed := strings.HasPrefix(l.text, listed+"\n") || strings.Contains(l.text, "\n"+listed+"\n")
			if isListed && o.placeOf(listed, l.name()) == at {
				return l
			}
		}
	}
	return nil
}

func (l *listing) name() string {
	name, _, _ := strings.Cut(l.owner, ":")
	return name
}

func (o *Origins) originIn(l *listing, at string) (Origin, error) {
	if l.sums == nil {
		sums, err := Info{l.owner}.Checksums(o.h)
		if err != nil {
			return Origin{}, err
		}
		l.sums = make(map[string]string, len(sums))
		for _, sum := range sums {
			l.sums[o.placeOf(sum.Path, l.name())] = sum.MD5
		}
	}
	return Origin{Package: l.name(), Version: o.State(l.name()).Version, MD5: l.sums[at]}, nil
}
