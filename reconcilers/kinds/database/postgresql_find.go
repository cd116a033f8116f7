package database

import (
	"context"
	"fmt"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/proc"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
)

// Where Debian's PostgreSQL has its sockets, clusters and programs.
const (
	postgresRuntime  = "/run/postgresql"
	postgresSocket   = "/.s.PGSQL."
	postgresClusters = "/etc/postgresql/*/*/postgresql.conf"
	postgresPrograms = "/usr/lib/postgresql/*/bin/postgres"
	postgresClients  = "/usr/lib/postgresql/*/bin/psql"
)

// glob lists the host's paths that match a pattern.
func glob(w *port.World, pattern string) []string {
	found, _ := filepath.Glob(filepath.Join(w.Host.Root, pattern)) // only a malformed pattern is an error
	for i, path := range found {
		found[i] = filepath.Join("/", strings.TrimPrefix(path, w.Host.Root))
	}
	return found
}

// runningClusters returns the directory of each running server's socket, by port.
func runningClusters(w *port.World) map[int]string {
	dirs := map[int]string{}
	const portLine, socketLine = 3, 4 // of postmaster.pid
	for _, file := range glob(w, postgresRuntime+"/*.pid") {
		pid, _ := strconv.Atoi(strings.TrimSpace(port.ReadOrEmpty(w.Host, file))) // an error gives 0, which matches no process
		data := proc.Of(pid).Link("cwd")
		if data == "" {
			continue
		}
		lines := strings.Split(port.ReadOrEmpty(w.Host, data+"/postmaster.pid"), "\n")
		if len(lines) <= socketLine || !path.IsAbs(lines[socketLine]) {
			continue
		}
		if number, err := strconv.Atoi(lines[portLine]); err == nil {
			dirs[number] = lines[socketLine]
		}
	}
	// A pooler like PgBouncer has its socket here, too, but no lock file.
	for _, lock := range glob(w, postgresRuntime+postgresSocket+"*.lock") {
		if number, err := strconv.Atoi(strings.TrimSuffix(strings.TrimPrefix(lock, postgresRuntime+postgresSocket), ".lock")); err == nil {
			dirs[number] = postgresRuntime
		}
	}
	return dirs
}

func (postgresEngine) find(ctx context.Context, w *port.World, number, lastPort int) (client, error) {
	running := runningClusters(w)
	clusters := max(len(glob(w, postgresClusters)), len(running))
	switch {
	case len(running) == 0 && len(glob(w, postgresPrograms)) == 0:
		return nil, &serverError{notInstalled, "PostgreSQL is not installed", `declare apt "postgresql" {} before this glyph, or write engine = "mariadb"`}
	case number != 0:
	case clusters > 1 && lastPort != 0:
		number = lastPort
	case clusters > 1:
		return nil, &serverError{
			ambiguous, fmt.Sprintf("this host has %d PostgreSQL clusters", clusters),
			"write the port of the one that you mean; pg_lsclusters lists them",
		}
	case len(running) == 0:
		return nil, postgresDown(ctx, w, "PostgreSQL is not running")
	default:
		number = slices.Collect(maps.Keys(running))[0]
	}
	c := &postgresClient{w: w, port: number, dir: running[number], adminDatabase: "postgres"}
	socket := host.Nothing()
	if c.dir != "" {
		at, err := w.Resolve(c.socket(), false)
		if err == nil {
			socket, err = w.Lstat(at.Real)
		}
		if err != nil {
			return nil, err
		}
	}
	if socket.Type == host.Absent {
		return nil, postgresDown(ctx, w, fmt.Sprintf("PostgreSQL is not running on port %d", number))
	}
	if w.Host.UID == 0 {
		c.as = &host.Credentials{UID: socket.UID, GID: socket.GID}
	}
	return c, nil
}

// postgresDown returns the error for a server that does not answer, with a hint that names the failed unit, or the unit to
// start. postgresql.service starts all clusters, except manual ones.
func postgresDown(ctx context.Context, w *port.World, text string) *serverError {
	unit := "postgresql"
	if w.Host.Systemd() {
		clusters := clusterUnits(w)
		if found, err := systemd.FindAll(ctx, w, clusters...); err == nil { // an error only affects the hint
			if i := slices.IndexFunc(clusters, func(id string) bool { return found[id].Failing() }); i >= 0 {
				return &serverError{down, text, fmt.Sprintf("%s has failed; see journalctl -e -u %[1]s", clusters[i])}
			}
		}
		isCluster := func(id string) bool { return strings.HasPrefix(id, "postgresql@") }
		u, err := systemd.Find(ctx, w, unit+".service") // an error only affects the hint
		isRunning := err == nil && u.Running()
		if isRunning && (len(clusters) > 1 || !slices.ContainsFunc(u.Pulls, isCluster)) {
			unit = "postgresql@VERSION-CLUSTER"
			if len(clusters) == 1 {
				unit = strings.TrimSuffix(clusters[0], ".service")
			}
		}
	}
	return &serverError{down, text, fmt.Sprintf(`start it, or declare service %q { state = "running" } before this glyph`, unit)}
}

// clusterUnits returns the unit of each cluster in /etc/postgresql.
func clusterUnits(w *port.World) (units []string) {
	for _, file := range glob(w, postgresClusters) {
		units = append(units, "postgresql@"+strings.ReplaceAll(strings.TrimPrefix(path.Dir(file), "/etc/postgresql/"), "/", "-")+".service")
	}
	return units
}
