package migration

import (
	"path"
	"slices"
	"strings"

	"golem/reconcilers/port"
	"golem/reconcilers/system/servers"
)

// Matches reports whether a package's name matches any of the space-separated patterns.
func Matches(resource, patterns string) bool {
	name, _, _ := strings.Cut(resource, ":")
	return slices.ContainsFunc(strings.Fields(patterns), func(pattern string) bool { ok, _ := path.Match(pattern, name); return ok })
}

// dataAtRisk returns the description of the data that an update may convert, and its directory; "" for none.
func dataAtRisk(w *port.World, p Update) (data servers.Data, dir string) {
	for _, s := range servers.All() {
		if !Matches(p.Name, s.Data.Packages) || p.To == "" {
			continue
		}
		// If the series is part of the name, the new server is a new package. A new PostgreSQL creates its own cluster
		// and converts nothing.
		isNewSeries := p.From == "" && !strings.HasPrefix(p.Name, "postgresql")
		isNewSeries = isNewSeries || (p.From != "" && seriesOf(p.From, s.Data.Series) != seriesOf(p.To, s.Data.Series))
		for dir := range strings.FieldsSeq(s.Data.Dirs) {
			if isNewSeries && holdsData(w, dir) {
				return s.Data, dir
			}
		}
	}
	return servers.Data{}, ""
}

// seriesOf returns the first numbers of a version, without its epoch.
func seriesOf(version string, parts int) string {
	version = version[strings.IndexByte(version, ':')+1:]
	if end := strings.IndexAny(version, "-+~"); end >= 0 {
		version = version[:end]
	}
	numbers := strings.Split(version, ".")
	return strings.Join(numbers[:min(parts, len(numbers))], ".")
}

// holdsData reports whether a directory is non-empty or unreadable.
func holdsData(w *port.World, dir string) bool {
	at, err := w.Resolve(dir, true)
	if err != nil {
		return true
	}
	names, err := w.Host.ReadDir(at.Real)
	return err != nil || len(names) > 0
}
