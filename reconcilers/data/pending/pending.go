// Package pending lets the kinds with data see and run the restores that wait on a rebuilt host.
//
// An item is a named piece of data, like "postgresql-shop". The program golem-restic (package backup) queues a job for each
// item of the chosen snapshot. The step of a dataset, a database or a compose project then runs its own item's job.
package pending

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/host/shell"
	"golem/reconcilers/port"
	"golem/reconcilers/system/stopped"
	"golem/scrolls"
)

// Released copies of the modules use these paths, too.
const (
	Program   = "/usr/local/sbin/golem-restic"
	ItemsDir  = "/etc/golem-restic.d"
	FilledDir = stopped.BackupStateDir + "/filled" // has the finished jobs, until the next backup
)

// Undeclared is the name for all items that have no step of their own, like a database that was created by hand.
// Their jobs have a file of this name.
const Undeclared = "undeclared"

// ProgramKey is the glyph by which each copy of the module restic declares Program.
const ProgramKey = scrolls.Key("file:" + Program)

const timeout = 7 * 24 * time.Hour

// Look reports whether an item waits for its restore, and describes that restore for the plan.
func Look(w *port.World, item string) (text string, ok bool) {
	if !w.Host.Booted || !exists(w, stopped.RestoreJobsDir) {
		return "", false
	}
	if !IsSetUp(w) {
		return "", false // the jobs outlast the module
	}
	if item != Undeclared {
		if !exists(w, stopped.RestoreJobsDir+"/"+item) {
			return "", false
		}
		return "restores " + describe(w.Host, item), true
	}
	var texts []string
	for _, name := range Names(w.Host) {
		if exists(w, stopped.RestoreJobsDir+"/"+name+"/"+Undeclared) {
			texts = append(texts, "restores "+name+": "+describe(w.Host, name))
		}
	}
	return strings.Join(texts, "; "), len(texts) > 0
}

// IsSetUp reports whether the host has the module restic, or gets it in this run.
func IsSetUp(w *port.World) bool { return w.InForce(ProgramKey) != nil || exists(w, Program) }

// exists reports whether a path exists. Only root can look into StateDir, and only root restores.
func exists(w *port.World, path string) bool {
	at, err := w.Resolve(path, true)
	if err != nil {
		return false
	}
	n, err := w.Look(at.Real)
	return err == nil && n.Type != host.Absent
}

// Names lists the items that wait for their restore.
func Names(h *host.Host) []string {
	names, _ := h.ReadDir(stopped.RestoreJobsDir) // as in exists
	return names
}

// Snapshot describes the snapshot from which a pending item is restored, with its age.
func Snapshot(h *host.Host, item string) string { return jobFile(h, item, "description") }

func describe(h *host.Host, item string) string {
	text := Snapshot(h, item)
	if size := jobFile(h, item, "size"); size != "" {
		text = size + " from " + text
	}
	return port.JoinReasons(text, jobFile(h, item, "notice"))
}

func jobFile(h *host.Host, item, name string) string {
	return strings.TrimSpace(port.ReadOrEmpty(h, stopped.RestoreJobsDir+"/"+item+"/"+name))
}

// ReadFile returns a small file of a pending item from its snapshot, and false if the snapshot has no such file.
func ReadFile(ctx context.Context, w *port.World, item, file string) (text string, isSaved bool, _ error) {
	var saved string
	for line := range strings.Lines(jobFile(w.Host, item, "paths")) { // PATH, then the same without links
		fields := strings.Split(line, "\t")
		if rest, isInside := strings.CutPrefix(file, fields[0]+"/"); isInside && len(fields) > 1 {
			saved = fields[1] + "/" + rest
		}
	}
	if saved == "" || !exists(w, Program) {
		return "", false, nil
	}
	argv := []string{Program, "restic", "dump", "--no-lock", jobFile(w.Host, item, "snapshot"), saved}
	answers := host.Remember(&w.Host.Cache, "files of snapshots", func() map[string]*string { return map[string]*string{} })
	question := strings.Join(argv, " ")
	if _, isKnown := answers[question]; !isKnown {
		out, err := w.Host.Query(ctx, w.Timeout, argv...)
		switch failed, ran := errors.AsType[*host.CommandError](err); {
		case err == nil:
			answers[question] = new(string(out.Stdout))
		case ran && strings.Contains(failed.Message, "not found in snapshot"):
			answers[question] = nil
		default:
			return "", false, host.Wrap(err, "read the snapshot's", file)
		}
	}
	if answers[question] == nil {
		return "", false, nil
	}
	return *answers[question], true, nil
}

// MayBeQueued reports whether this run sets up the module restic, which may then queue restores that the plan cannot see.
func MayBeQueued(w *port.World) bool {
	isPlanningOnHost := w.Host.Booted && !w.Applying
	return isPlanningOnHost && w.InForce(ProgramKey) != nil && !exists(w, stopped.BackupStateDir+"/series")
}

// HasOwnStep reports whether a dataset, or a command of a released module, restores the item. Both declare its file.
func HasOwnStep(w *port.World, item string) bool {
	return w.InForce(scrolls.MakeKey("file", ItemsDir+"/"+item)) != nil
}

// Fill restores an item, and shows the progress.
func Fill(ctx context.Context, w *port.World, item string) error {
	lines, sink := io.Pipe()
	shown := make(chan struct{})
	go func() {
		defer close(shown)
		showProgress(w.Host, lines)
	}()
	_, err := w.Host.Do(ctx, host.Command{Argv: []string{Program, "fill", item}, Sink: sink, Changes: true, Timeout: timeout})
	err = errors.Join(err, sink.Close())
	<-shown
	if failed, ok := errors.AsType[*host.CommandError](err); ok && failed.Message != "" {
		return fmt.Errorf("restore %s: %s", item, strings.TrimSpace(failed.Message)) // not wrapped: a retry would fetch all again
	}
	return host.Wrap(err, "restore", item)
}

func showProgress(h *host.Host, output io.Reader) {
	end := func() {}
	for lines := bufio.NewReader(output); ; {
		line, err := lines.ReadString('\n')
		end()
		if err != nil {
			return
		}
		end = h.Doing(strings.TrimSpace(line))
	}
}

// Unfill makes a restored item pending again, because the undo of its leaf may remove a new database. It deletes no data,
// and does nothing once the host has made a backup.
func Unfill(ctx context.Context, w *port.World, item string) error {
	if !w.Host.Booted || !exists(w, Program) || !exists(w, stopped.RestoreJobsDir) {
		return nil
	}
	_, err := w.Host.Change(ctx, timeout, Program, "unfill", item)
	return host.Wrap(err, "queue the restore of", item)
}

// IsFilled reports whether an item was restored, and the host has made no backup since.
func IsFilled(w *port.World, item string) bool {
	return w.Host.Booted && exists(w, FilledDir+"/"+item) && exists(w, Program)
}

// PathsItem is the item for the input paths of the module restic.
const PathsItem = "paths"

// HoldsOtherScrolls reports whether the module restic has yet to choose the host's data, or to restore its input paths.
func HoldsOtherScrolls(w *port.World) bool {
	isSetUp := w.Host.Booted && w.Host.UID == 0 && exists(w, Program)
	return isSetUp && (!exists(w, stopped.BackupStateDir+"/series") || exists(w, stopped.RestoreJobsDir+"/"+PathsItem))
}

// lineBreaks keeps a quoted word on one line.
var lineBreaks = strings.NewReplacer("\n", `'$'\n''`, "\r", `'$'\r''`)

// CommandLine quotes a command for a line of an item's file, which bash runs.
func CommandLine(argv ...string) string {
	var words []string
	for _, word := range argv {
		words = append(words, lineBreaks.Replace(shell.Quote(word)))
	}
	return strings.Join(words, " ")
}

// WaitingSnapshot describes the snapshot whose data waits for its restore on a host, or returns "".
func WaitingSnapshot(h *host.Host) string {
	names := Names(h)
	if len(names) == 0 {
		return ""
	}
	return Snapshot(h, names[0])
}
