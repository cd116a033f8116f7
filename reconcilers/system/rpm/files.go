package rpm

import (
	"context"
	"path"
	"slices"
	"strconv"

	"golem/reconcilers/host"
	"golem/reconcilers/system/dpkg"
)

// A File is a path that an installed package ships. It may be a directory or a link.
type File struct {
	// Path is spelled as the package lists it, so it may lead through a link like /lib.
	Path    string
	Package Package
	// Digest is the checksum of the shipped content, in hex; "" for a directory and a link. Since rpm 4.6, it is usually SHA-256.
	Digest string
	// IsConfig stands for %config: an upgrade moves an edited file to .rpmsave. With IsNoReplace, it writes .rpmnew instead.
	IsConfig, IsNoReplace bool
}

// The bits of a file's flags.
const (
	configFlag    = 1 << 0
	noReplaceFlag = 1 << 4
	ghostFlag     = 1 << 6
)

const (
	fileFormat = `[` + packageFormat + `\t%{FILESTATES}\t%{FILEFLAGS}\t%{FILEDIGESTS}\t%{FILENAMES}\n]`
	fileFields = packageFields + 4
	// unpacked is the state of a file that rpm has written, and that no other package has replaced.
	unpacked = "0"
)

// Files returns the files of the named packages, or of all packages. It omits those that rpm has not written, like a %ghost.
func Files(ctx context.Context, h *host.Host, names ...string) ([]File, error) {
	var toldBy []string
	if database := Database(h); database != "" {
		toldBy = []string{database} // the list is too long to ask for again in a run with nothing to do
	}
	text, err := query(ctx, h, fileFormat, toldBy, names)
	if err != nil {
		return nil, err
	}
	var all []File
	err = eachRecord(text, fileFields, func(fields []string) error {
		p, file := packageOf(fields), fields[packageFields:]
		flags, err := strconv.Atoi(file[1])
		isNamed := len(names) == 0 || slices.Contains(names, p.Name) // rpm takes a name for a pattern
		if isNamed && file[0] == unpacked && flags&ghostFlag == 0 {
			all = append(all, File{Path: file[3], Package: p, Digest: file[2], IsConfig: flags&configFlag != 0, IsNoReplace: flags&noReplaceFlag != 0})
		}
		return err
	})
	return all, err
}

// ConfigFiles returns the %config files of the named packages, or of all packages.
func ConfigFiles(ctx context.Context, h *host.Host, names ...string) ([]File, error) {
	all, err := Files(ctx, h, names...)
	return slices.DeleteFunc(all, func(f File) bool { return !f.IsConfig }), err
}

// A Shipment is a snapshot of the files of all packages. It is safe for concurrent use.
type Shipment struct {
	h      *host.Host
	byName map[string][]File // by the last element of the path
}

// ReadShipment reads the files of all packages, with one query.
func ReadShipment(ctx context.Context, h *host.Host) (*Shipment, error) {
	all, err := Files(ctx, h)
	s := &Shipment{h: h, byName: map[string][]File{}}
	for _, f := range all {
		name := path.Base(f.Path)
		s.byName[name] = append(s.byName[name], f)
	}
	return s, err
}

// At returns the entry of each package that ships a real path.
func (s *Shipment) At(at string) (all []File) {
	for _, f := range s.byName[path.Base(at)] {
		if f.Path == at || dpkg.RealPath(s.h, f.Path) == at {
			all = append(all, f)
		}
	}
	return all
}
