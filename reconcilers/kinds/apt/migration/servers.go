package migration

import (
	"path"
	"slices"
	"strings"

	"golem/reconcilers/port"
)

// Matches reports whether a package's name matches any of the space-separated patterns.
func Matches(resource, patterns string) bool {
	name, _, _ := strings.Cut(resource, ":")
	return slices.ContainsFunc(strings.Fields(patterns), func(pattern string) bool { ok, _ := path.Match(pattern, name); return ok })
}

// servers lists packages whose data format changes between release series, so that an older series may not read
// converted data. series is the number of leading version components that identify a series.
var servers = []struct {
	packages, data string
	series         int
}{
	{"postgresql postgresql-[0-9] postgresql-[0-9][0-9]", "/var/lib/postgresql", 1},
	{"mariadb-server mariadb-server-[0-9]* mysql-server mysql-server-[0-9]* mysql-community-server percona-server-server*", "/var/lib/mysql", 2},
	{"mariadb-server", "/var/lib/mariadb", 2}, // of installations since Debian's 11.8.6-5
	{"redis-server", "/var/lib/redis", 2},
	{"valkey-server", "/var/lib/valkey", 2},
	{"mongodb-server mongodb-org-server", "/var/lib/mongodb", 2},
	{"slapd", "/var/lib/ldap", 2},
	{"rabbitmq-server", "/var/lib/rabbitmq", 2},
	{"etcd etcd-server", "/var/lib/etcd", 2},
	{"elasticsearch", "/var/lib/elasticsearch", 3},
	{"opensearch", "/var/lib/opensearch", 3},
	{"influxdb influxdb2", "/var/lib/influxdb", 2},
	{"prometheus", "/var/lib/prometheus", 1},
	{"grafana grafana-enterprise", "/var/lib/grafana", 2},
	{"clickhouse-server", "/var/lib/clickhouse", 2},
	{"gitlab-ce gitlab-ee", "/var/opt/gitlab", 2},
}

// serverData returns the directory whose data a known server's new version may convert; "" for none.
func serverData(w *port.World, p Update) string {
	for _, s := range servers {
		if !Matches(p.Name, s.packages) || p.To == "" {
			continue
		}
		// If the series is part of the name, the new server is a new package. A new PostgreSQL creates its own cluster
		// and converts nothing.
		isNewSeries := p.From == "" && !strings.HasPrefix(p.Name, "postgresql")
		isNewSeries = isNewSeries || (p.From != "" && seriesOf(p.From, s.series) != seriesOf(p.To, s.series))
		if isNewSeries && holdsData(w, s.data) {
			return s.data
		}
	}
	return ""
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
