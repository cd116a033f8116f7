package backup

import (
	"errors"
	"os"
	"path"

	"golem/reconcilers/data/pending"
	"golem/reconcilers/data/restic"
	"golem/reconcilers/system/stopped"
)

// dirs names the directories of golem restic.
type dirs struct {
	root     string // "/" on a host; the search for data begins here
	settings string
	items    string
	state    string // has the files of state.go, and the next six directories
	pending  string // has the jobs that wait for an apply
	filled   string // has the finished jobs, until the next backup
	manual   string // has the jobs that are not pending yet
	stage    string // has the dumps of a running backup
	meta     string // has the key for secrets, and each item's manifest
	copies   string // has the copies of SQLite files
	cache    string // restic's
	aside    string // has the dumps that a restore makes before an item's own command loads
	run      string // in memory, for the files that golem needs even if a disk is full
}

func dirsBelow(root string) *dirs {
	state := path.Join(root, stopped.BackupStateDir)
	return &dirs{
		root: root, settings: path.Join(root, "/etc/golem-restic"), items: path.Join(root, pending.ItemsDir),
		state: state, pending: path.Join(root, stopped.RestoreJobsDir), filled: path.Join(root, pending.FilledDir), manual: state + "/manual",
		stage: state + "/stage", meta: state + "/stage/meta", copies: state + "/copies",
		cache: path.Join(root, restic.CacheDir), aside: path.Join(root, "/var/backups/golem-restic"), run: path.Join(root, "/run"),
	}
}

func (d *dirs) manifestOf(item string) string { return path.Join(d.meta, "items", item) }

func (d *dirs) stagedDump(item, part string) string { return d.stage + "/" + item + "." + part }

func (d *dirs) clearStage() error { return errors.Join(os.RemoveAll(d.stage), os.RemoveAll(d.copies)) }

func (d *dirs) isPending(item string) bool {
	return validName().MatchString(item) && exists(path.Join(d.pending, item))
}

// hasItemFile reports whether a scroll or a person has described an item on this host.
func (d *dirs) hasItemFile(item string) bool { return exists(d.items + "/" + item) }
