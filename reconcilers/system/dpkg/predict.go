package dpkg

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"golem/reconcilers/host"
)

// StatusAfter returns the content that the status file would have if packages had the given states. control supplies the
// control fields of versions that are not in the file.
func (db *Database) StatusAfter(
	h *host.Host, states map[string]State, control func(resource, version string) (string, error),
) (string, error) {
	text, err := readFile(h, StatusFile)
	if err != nil {
		return "", err
	}
	rest := maps.Clone(states)
	var out strings.Builder
	for paragraph := range strings.SplitSeq(text, "\n\n") {
		fields := Fields(paragraph)
		resource := db.Resource(fields["Package"], fields["Architecture"])
		s, changed := rest[resource]
		switch {
		case !changed:
			out.WriteString(strings.TrimRight(paragraph, "\n") + "\n\n")
		case s.Installed() && s.Version == fields["Version"]:
			out.WriteString(asInstalled(paragraph, s.Hold))
			delete(rest, resource)
		}
	}
	for _, resource := range slices.Sorted(maps.Keys(rest)) {
		s := rest[resource]
		if !s.Installed() {
			continue
		}
		paragraph, err := control(resource, s.Version)
		if err != nil {
			return "", err
		}
		out.WriteString(asInstalled(paragraph, s.Hold))
	}
	return out.String(), nil
}

// asInstalled returns a package's paragraph with the status of an installed package.
func asInstalled(paragraph string, hold bool) string {
	want := "install"
	if hold {
		want = "hold"
	}
	var out strings.Builder
	for line := range strings.SplitSeq(strings.Trim(paragraph, "\n"), "\n") {
		if !strings.HasPrefix(line, "Status: ") {
			out.WriteString(line + "\n")
		}
		if strings.HasPrefix(line, "Package: ") {
			out.WriteString("Status: " + want + " ok installed\n")
		}
	}
	return out.String() + "\n"
}

// MarksAfter returns the content that MarksFile would have if packages had the given states.
func (db *Database) MarksAfter(states map[string]State) string {
	auto := map[string]bool{}
	for resource, p := range db.Packages {
		auto[resource] = p.Auto
	}
	for resource, s := range states {
		auto[resource] = s.Auto
	}
	var out strings.Builder
	for _, resource := range slices.Sorted(maps.Keys(auto)) {
		if auto[resource] {
			name, arch := db.Split(resource)
			fmt.Fprintf(&out, "Package: %s\nArchitecture: %s\nAuto-Installed: 1\n\n", name, arch)
		}
	}
	return out.String()
}
