package backup

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path"
	"strconv"
	"strings"

	"golem/reconcilers/data/series"
	"golem/reconcilers/host"
	"golem/reconcilers/host/links"
	"golem/reconcilers/kinds/compose"
)

// A manifest describes an item's copy in a snapshot. It is a directory in dirs.meta, and later a part of a job.
// The unexported fields each have a file in golem 1.2's format. The others are in detailsFile, which older snapshots lack.
type manifest struct {
	paths         []savedPath
	links         []links.Link // the links on the way to the paths
	users, groups []account
	mounts        []string // all mount points of the host
	dumps         []string // "dump-roles" and "dump", if the snapshot has ITEM.dump-roles and ITEM.dump in dirs.stage

	Counts   series.Counts  `json:"counts"`
	Parents  []savedPath    `json:"parents,omitempty"` // the directories above the paths, outermost first
	HasACLs  bool           `json:"has_acls,omitempty"`
	Database *savedDatabase `json:"database,omitempty"`
	// Allocated has, for each path, the least room that its files need.
	Allocated map[string]int64 `json:"allocated,omitempty"`
	// HasDatabaseFiles is true if the files include a SQLite file, or the directory of a database server.
	HasDatabaseFiles bool `json:"has_database_files,omitempty"`
	// Migrations has the last migration of each application before the backup, by the application's directory.
	Migrations map[string]string `json:"migrations,omitempty"`
	// Images has the images of the item's compose project.
	Images projectImages `json:"images,omitempty"`
	// Volumes has the anonymous volumes of that project.
	Volumes []compose.AnonymousVolume `json:"anonymous_volumes,omitempty"`
	// ContainerMounts has the writable mounts of containers around the paths.
	ContainerMounts []string `json:"container_mounts,omitempty"`
	// IsUndeclared is true if no step of a scroll restores the item; see pending.Undeclared.
	IsUndeclared bool `json:"undeclared,omitempty"`
	// Faults say why the copy is not good.
	Faults []string `json:"faults,omitempty"`
}

const (
	detailsFile = "details.json"
	rolesFile   = "roles.sql" // the roles of the database's server
)

var dumpParts = []string{"dump-roles", "dump"}

type savedPath struct {
	Path  string `json:"path"`  // as the item names it
	Real  string `json:"real"`  // without links, as the snapshot has it
	Owner string `json:"owner"` // "USER:GROUP", or "+UID:+GID"
	Mode  uint32 `json:"mode"`
	Time  int64  `json:"time"`
	IsDir bool   `json:"directory"`
}

type savedDatabase struct {
	Engine     string          `json:"engine"`
	Name       string          `json:"name"`
	Definition json.RawMessage `json:"definition,omitempty"`
}

func (m *manifest) recordAllocated(file string, size int64) {
	if m.Allocated == nil {
		m.Allocated = map[string]int64{}
	}
	m.Allocated[file] = size
}

func (m *manifest) write(dir string) error {
	texts := map[string][]string{detailsFile: {string(host.Encode(m))}, "mounts": m.mounts, "paths": nil, "links": nil, "users": nil, "groups": nil}
	for _, p := range m.paths {
		kind := "regular file"
		if p.IsDir {
			kind = "directory"
		}
		texts["paths"] = append(texts["paths"], fmt.Sprintf("%s\t%s\t%s\t%o\t%d\t%s", p.Path, p.Real, p.Owner, p.Mode, p.Time, kind))
	}
	for _, link := range m.links {
		texts["links"] = append(texts["links"], link.Path+"\t"+link.Target)
	}
	for _, u := range m.users {
		texts["users"] = append(texts["users"], strings.Join([]string{u.name, u.number, u.group, u.home, u.shell, u.expires}, ":"))
	}
	for _, g := range m.groups {
		texts["groups"] = append(texts["groups"], g.name+":"+g.number)
	}
	for _, part := range m.dumps {
		texts["has-"+part] = nil
	}
	err := os.MkdirAll(dir, 0o700)
	for name, lines := range texts {
		if err == nil {
			err = os.WriteFile(path.Join(dir, name), []byte(textOf(lines)), 0o600)
		}
	}
	return err
}

func readManifest(dir *folder) (m manifest, err error) {
	if dir.has(detailsFile) {
		err = json.Unmarshal([]byte(dir.files[detailsFile]), &m)
	}
	m.mounts = dir.lines("mounts")
	for _, row := range dir.rows("paths", "\t", 6) {
		mode, modeErr := strconv.ParseUint(row[3], 8, 32)
		seconds, timeErr := strconv.ParseInt(row[4], 10, 64)
		err = errors.Join(err, modeErr, timeErr)
		m.paths = append(m.paths, savedPath{row[0], row[1], row[2], uint32(mode), seconds, row[5] == "directory"})
	}
	for _, row := range dir.rows("links", "\t", 2) {
		m.links = append(m.links, links.Link{Path: row[0], Target: row[1]})
	}
	for _, row := range dir.rows("users", ":", 6) {
		m.users = append(m.users, account{row[0], row[1], row[2], row[3], row[4], row[5]})
	}
	for _, row := range dir.rows("groups", ":", 2) {
		m.groups = append(m.groups, account{name: row[0], number: row[1]})
	}
	for _, part := range dumpParts {
		if dir.has("has-" + part) {
			m.dumps = append(m.dumps, part)
		}
	}
	return m, host.Wrap(err, "read", dir.path)
}
