package rpm

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/host"
)

// KeyName is the name under which the database lists each imported signing key, as if it were a package.
const KeyName = "gpg-pubkey"

// A Package is one installed version of a package.
type Package struct {
	Name string
	// Epoch is "" for none, and for 0.
	Epoch, Version, Release, Arch string
}

// EVR returns the whole version as dnf prints it, like "1:2.0-1.el9".
func (p Package) EVR() string {
	if p.Epoch == "" {
		return p.Version + "-" + p.Release
	}
	return p.Epoch + ":" + p.Version + "-" + p.Release
}

// NEVRA returns the name, the version and the architecture as dnf prints them, like "shop-1:2.0-1.el9.noarch".
func (p Package) NEVRA() string { return p.Name + "-" + p.EVR() + "." + p.Arch }

const (
	packageFormat = `%{=NAME}\t%{=EPOCHNUM}\t%{=VERSION}\t%{=RELEASE}\t%{=ARCH}`
	packageFields = 5
)

func packageOf(fields []string) Package {
	p := Package{Name: fields[0], Epoch: fields[1], Version: fields[2], Release: fields[3], Arch: fields[4]}
	if p.Epoch == "0" {
		p.Epoch = ""
	}
	return p
}

// Installed returns all entries of the database, sorted by name. A name may have several, like a kernel's or KeyName.
func Installed(ctx context.Context, h *host.Host) ([]Package, error) {
	text, err := query(ctx, h, packageFormat+`\n`, nil, nil)
	if err != nil {
		return nil, err
	}
	var all []Package
	err = eachRecord(text, packageFields, func(fields []string) error {
		all = append(all, packageOf(fields))
		return nil
	})
	slices.SortFunc(all, func(a, b Package) int {
		return cmp.Or(strings.Compare(a.Name, b.Name), strings.Compare(a.NEVRA(), b.NEVRA()))
	})
	return all, err
}

// eachRecord splits each line of a query's output at its tabs. The last field may contain tabs.
func eachRecord(text string, count int, visit func(fields []string) error) error {
	for line := range strings.Lines(text) {
		fields := strings.SplitN(strings.TrimSuffix(line, "\n"), "\t", count)
		if len(fields) < count {
			return fmt.Errorf("read rpm's database: unexpected line %q", line)
		}
		if err := visit(fields); err != nil {
			return fmt.Errorf("read rpm's database: line %q: %w", line, err)
		}
	}
	return nil
}
