package dpkg

import (
	"cmp"
	"strings"

	"golem/reconcilers/host"
)

// A Source is a source package, with the packages on the host that were built from it.
type Source struct {
	Name      string
	Packages  []Info
	Conffiles []string
}

// ReadSources groups the packages in dpkg's status file by their source package.
func ReadSources(h *host.Host) (all []Source, err error) {
	text, err := readFile(h, StatusFile)
	index := map[string]int{}
	for paragraph := range strings.SplitSeq(strings.TrimSpace(text), "\n\n") {
		fields := Fields(paragraph)
		name, _, _ := strings.Cut(cmp.Or(fields["Source"], fields["Package"]), " ")
		if _, isListed := index[name]; !isListed {
			index[name], all = len(all), append(all, Source{Name: name})
		}
		source := &all[index[name]]
		source.Packages = append(source.Packages, Info{fields["Package"] + ":" + fields["Architecture"], fields["Package"]})
		for word := range strings.FieldsSeq(fields["Conffiles"]) {
			if strings.HasPrefix(word, "/") {
				source.Conffiles = append(source.Conffiles, word)
			}
		}
	}
	return all, err
}
