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

// A server has packages whose data format changes between release series, so that an older series may not read converted data.
type server struct {
	packages, data string
	series         int    // the number of leading version components that identify a series
	unit           string // for the packages that ship no unit file
	// isNotCopied is true if golem takes no checkpoint by itself: PostgreSQL keeps its old cluster, and GitLab's servers are no units.
	isNotCopied bool
}

var servers = []server{
	{packages: "postgresql postgresql-[0-9] postgresql-[0-9][0-9]", data: "/var/lib/postgresql", series: 1, isNotCopied: true},
	{packages: "mariadb-server mariadb-server-[0-9]*", data: "/var/lib/mysql", series: 2, unit: "mariadb.service"},
	{packages: "mysql-server mysql-server-[0-9]* mysql-community-server percona-server-server*", data: "/var/lib/mysql", series: 2, unit: "mysql.service"},
	{packages: "mariadb-server", data: "/var/lib/mariadb", series: 2}, // of installations since Debian's 11.8.6-5
	{packages: "redis-server", data: "/var/lib/redis", series: 2},
	{packages: "valkey-server", data: "/var/lib/valkey", series: 2},
	{packages: "mongodb-server mongodb-org-server", data: "/var/lib/mongodb", series: 2},
	{packages: "slapd", data: "/var/lib/ldap", series: 2, unit: "slapd.service"},
	{packages: "rabbitmq-server", data: "/var/lib/rabbitmq", series: 2},
	{packages: "etcd etcd-server", data: "/var/lib/etcd", series: 2},
	{packages: "elasticsearch", data: "/var/lib/elasticsearch", series: 3},
	{packages: "opensearch", data: "/var/lib/opensearch", series: 3},
	{packages: "influxdb influxdb2", data: "/var/lib/influxdb", series: 2},
	{packages: "prometheus", data: "/var/lib/prometheus", series: 1},
	{packages: "grafana grafana-enterprise", data: "/var/lib/grafana", series: 2},
	{packages: "clickhouse-server", data: "/var/lib/clickhouse", series: 2},
	{packages: "gitlab-ce gitlab-ee", data: "/var/opt/gitlab", series: 2, isNotCopied: true},
}

// serverOf returns the known server whose data an update may convert, or the zero server.
func serverOf(w *port.World, p Update) server {
	for _, s := range servers {
		if !Matches(p.Name, s.packages) || p.To == "" {
			continue
		}
		// If the series is part of the name, the new server is a new package. A new PostgreSQL creates its own cluster
		// and converts nothing.
		isNewSeries := p.From == "" && !strings.HasPrefix(p.Name, "postgresql")
		isNewSeries = isNewSeries || (p.From != "" && seriesOf(p.From, s.series) != seriesOf(p.To, s.series))
		if isNewSeries && holdsData(w, s.data) {
			return s
		}
	}
	return server{}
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
