package packages

import (
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
)

// alternativesDir has a file for each group of links that update-alternatives keeps.
const alternativesDir = "/var/lib/dpkg/alternatives"

// An alternative is a group of links, and the files that it can lead to.
type alternative struct {
	name           string
	links, choices []string
}

func readAlternatives(h *host.Host) ([]alternative, error) {
	names, err := h.ReadDir(alternativesDir)
	if err != nil {
		return nil, err
	}
	var all []alternative
	for _, name := range slices.Sorted(slices.Values(names)) {
		text, err := readFile(h, path.Join(alternativesDir, name))
		if err != nil {
			return nil, err
		}
		// The mode and the main link, a name and a link for each other one, an empty line, and then for each choice its file, its
		// priority and a line for each other link.
		head, rest, _ := strings.Cut(text, "\n\n")
		a := alternative{name: name}
		for pair := range slices.Chunk(strings.Split(head, "\n"), 2) {
			a.links = append(a.links, realPath(h, pair[len(pair)-1]))
		}
		for choice := range slices.Chunk(strings.Split(rest, "\n"), len(a.links)+1) {
			if path.IsAbs(choice[0]) {
				a.choices = append(a.choices, choice[0])
			}
		}
		all = append(all, a)
	}
	return all, nil
}

func realPath(h *host.Host, at string) string {
	return path.Join(realDir(h, path.Dir(at)), path.Base(at))
}

// removeDeadAlternatives has update-alternatives forget the choices that went with the group, and that a script or a service
// of it left registered.
func (r *reversal) removeDeadAlternatives() error {
	all, err := readAlternatives(r.w.Host)
	if err != nil {
		return err
	}
	for _, a := range all {
		for _, choice := range a.choices {
			at := realPath(r.w.Host, choice)
			if !r.inMade(at) && !r.changed[at] && (!r.shipped.has(at) || r.shipped.byOthers(at, r.group)) {
				continue
			}
			if n, err := r.w.Lstat(at); err != nil {
				return err
			} else if n.Type != host.Absent {
				continue
			}
			if _, err := r.change("update-alternatives", "--quiet", "--remove", a.name, choice); err != nil {
				return err
			}
		}
	}
	return nil
}
