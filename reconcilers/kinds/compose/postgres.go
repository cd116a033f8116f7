package compose

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

var (
	// postgresTag's groups have the major version in a name like postgres:16.4-alpine, or like pgvector/pgvector:0.8.0-pg16.
	postgresTag = pattern.Of(`(?:^|/)(?:(?:postgres|postgresql|postgis):(9\.[0-9]|[1-9][0-9])|(?:pgvector|pgvecto-rs|timescaledb[a-z-]*):(?:[^@]*-)?pg([1-9][0-9]))(?:[-.@]|$)`)
	// postgresImage matches the usual images of PostgreSQL, whatever their tags.
	postgresImage = pattern.Of(`(^|/)(postgres|postgresql|postgis|pgvector|timescaledb)([:@]|$)`)
	// postgresMajor matches the variable that the official images set.
	postgresMajor = pattern.Of(`"PG_MAJOR=([0-9.]+)"`)
	// usualCluster matches the paths at which those images look for their data.
	usualCluster = pattern.Of(`^/(var/lib/postgresql(/data|/[0-9]+/docker)?|bitnami/postgresql/data)$`)
	versionForm  = pattern.Of(`^[0-9.]{1,4}$`)
)

// majorInName returns the major version of PostgreSQL that an image's name tells, or "".
func majorInName(image string) string {
	if found := postgresTag().FindStringSubmatch(image); found != nil {
		return cmp.Or(found[1], found[2])
	}
	return ""
}

// checkMajorVersions refuses to give a server another major version of PostgreSQL than its data has. It only warns in a rollback,
// and if the service may not start a server on that data.
func (t *turn) checkMajorVersions(m *model) error {
	const guide = `to move the data to a new volume, see "Upgrade PostgreSQL" on the manual's page "Run containers"`
	for _, name := range t.services() {
		major, err := t.newMajor(name)
		if err != nil {
			return err
		}
		if major == "" {
			continue
		}
		clusters, err := t.clustersOf(m, name)
		if err != nil {
			return err
		}
		versions := slices.Compact(slices.Sorted(maps.Values(clusters)))
		if len(versions) == 0 || slices.Contains(versions, major) {
			continue
		}
		harm := fmt.Sprintf("service %s gets PostgreSQL %s, which cannot read its data of version %s; %s", name, major, phrases.AndList(versions), guide)
		if version := startsOn(m.Services[name], clusters); version != "" && !t.w.RollsBack {
			t.Harms = append(t.Harms, port.Harm{
				Argument: t.sourceAttr(), What: "the " + harm,
				Cures: []string{"image: " + t.imageFor(name, version)}, Where: "in the compose file, for the service " + name,
			})
		} else {
			t.warn(t.sourceAttr(), "The %s.", harm)
		}
	}
	return nil
}

// newMajor returns the major version of PostgreSQL in a service's new containers, or "".
func (t *turn) newMajor(name string) (string, error) {
	if !t.creates(name) {
		return "", nil
	}
	image, a := t.To.Services[name].Image, t.Actions[name]
	if major := majorInName(image); major != "" || a.ImageID == "" || !postgresImage().MatchString(image) {
		return major, nil
	}
	env, err := t.query(t.ctx, "image", "inspect", "--format={{json .Config.Env}}", a.ImageID) // for a tag like latest
	if err != nil && a.Pull == "" {
		return "", host.Wrap(err, "inspect the image of", name)
	}
	if found := postgresMajor().FindStringSubmatch(env); found != nil {
		return found[1], nil
	}
	return "", nil
}

// clustersOf returns the major versions of the PostgreSQL clusters that a service's new containers mount, by their paths there.
func (t *turn) clustersOf(m *model, name string) (map[string]string, error) {
	clusters := map[string]string{}
	for _, one := range t.writableMountsAfter(m, name) {
		dir, err := t.hostPathOf(t.ctx, one)
		if err != nil {
			return nil, err
		}
		for _, file := range t.findFiles(dir, "PG_VERSION") {
			if version := strings.TrimSpace(port.ReadOrEmpty(t.w.Host, file)); versionForm().MatchString(version) {
				clusters[path.Join(one.Target, strings.TrimPrefix(path.Dir(file), dir))] = version
			}
		}
	}
	return clusters, nil
}

// startsOn returns the version of the cluster on which a service certainly starts its server, or "". A command of its own may
// upgrade the data first.
func startsOn(d definition, clusters map[string]string) string {
	words := port.Strings(d, "command")
	if text, isText := d["command"].(string); isText {
		words = strings.Fields(text)
	}
	startsServer := len(words) == 0 || words[0] == "postgres" || strings.HasPrefix(words[0], "-")
	if d["entrypoint"] != nil || !startsServer {
		return ""
	}
	if dir := port.Str(port.Object(d, "environment"), "PGDATA"); dir != "" {
		return clusters[path.Clean(dir)]
	}
	for _, dir := range slices.Sorted(maps.Keys(clusters)) {
		if usualCluster().MatchString(dir) {
			return clusters[dir]
		}
	}
	return ""
}

// imageFor returns an image with a major version of PostgreSQL for a service: its earlier one, if that name tells the version.
func (t *turn) imageFor(name, major string) string {
	for _, image := range []string{t.From.Services[name].Image, t.left.Services[name].Image} {
		if majorInName(image) == major {
			return image
		}
	}
	repository := repositoryOf(t.To.Services[name].Image)
	if majorInName(repository+":"+major) == "" {
		return repository + ":pg" + major
	}
	return repository + ":" + major
}

// findFiles returns the outermost files with some names, at most two directories below a mount's top. It passes over the
// subdirectories of a large directory, like one of uploads.
func (c client) findFiles(top string, wanted ...string) (found []string) {
	const depth, maxEntries = 3, 16
	if top == "" {
		return nil
	}
	dirs := []string{realPath(c.w, top)}
	for range depth {
		var below []string
		for _, dir := range dirs {
			names, _ := c.w.Host.ReadDir(dir) // a file or an unreadable directory has no names
			if at := slices.IndexFunc(names, func(name string) bool { return slices.Contains(wanted, name) }); at >= 0 {
				found = append(found, path.Join(dir, names[at]))
			} else if len(names) <= maxEntries {
				for _, name := range names {
					below = append(below, path.Join(dir, name))
				}
			}
		}
		dirs = below
	}
	return found
}
