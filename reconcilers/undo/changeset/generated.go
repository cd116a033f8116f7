package changeset

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/pathclass"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/state"
)

// An undo never merges a file that a tool generates from other files, like the initramfs. It restores the original if
// the file has not changed since. Otherwise it reruns the tool after restoring the other files.

// A generator is the tool that writes a file.
type generator struct {
	argv  []string
	input string // a path that the tool needs; without it, the generated file is useless
}

// generatorOf returns the tool that generates a file, or nil if golem knows none.
func generatorOf(at string) *generator {
	dir, name := host.Split(at)
	switch {
	case at == "/etc/ssl/certs/ca-certificates.crt":
		return &generator{[]string{"/usr/sbin/update-ca-certificates"}, "/etc/ca-certificates.conf"}
	case dir == "/boot" && strings.HasPrefix(name, "initrd.img-"):
		release := strings.TrimPrefix(name, "initrd.img-")
		return &generator{[]string{"/usr/sbin/update-initramfs", "-u", "-k", release}, "/boot/vmlinuz-" + release}
	case hasPrefix(name, "modules.dep", "modules.alias", "modules.symbols") && path.Dir(dir) == "/usr/lib/modules":
		return &generator{[]string{"/usr/sbin/depmod", path.Base(dir)}, dir + "/modules.order"}
	}
	return nil
}

// canRun reports whether the tool and its input will still exist after an undo. The map has the new state of each path
// that the undo changes.
func (g *generator) canRun(w *port.World, going map[string]host.Node) bool {
	return !slices.ContainsFunc([]string{g.argv[0], g.input}, func(at string) bool {
		if to, changes := going[at]; changes {
			return to.Type == host.Absent
		}
		n, err := w.Look(at)
		return err != nil || n.Type == host.Absent
	})
}

// isToolWritten reports whether a tool writes a file as a whole, as with the initramfs.
func isToolWritten(at string) bool { return pathclass.ToolWritten.Has(at) || generatorOf(at) != nil }

// hasGeneratedHeader reports whether a file starts with a comment like "generated, do not edit".
func hasGeneratedHeader(text []byte) bool {
	const top = 400
	var comments string
	for _, line := range splitLines(bytes.ToLower(text[:min(len(text), top)])) {
		if !isFiller(line) {
			break
		}
		comments += line
	}
	return strings.Contains(comments, "generated") && strings.Contains(comments, "do not edit")
}

// isStale reports whether a generated file was changed by the program, and has changed again since.
func isStale(p *Path, now host.Node) bool {
	return generatorOf(string(p.Path)) != nil && p.isChangedSince(now) && !p.Before.SameContent(p.After)
}

// keepRegenerable cancels the regeneration of the files whose generating tool cannot run after the undo. Such a file
// is moved to the backups if the program created it, and otherwise left unchanged.
func (pl *planner) keepRegenerable() error {
	pl.Stale = slices.DeleteFunc(pl.Stale, func(f replace.PathNode) bool {
		switch {
		case generatorOf(f.Path).canRun(pl.w, pl.to):
			return false
		case pl.own[f.Path].Made():
			pl.displace(f.Path, host.Nothing(), "generated anew since, and of no use without the program")
		default:
			pl.stay(f.Path, "", writtenAnew)
		}
		return true
	})
	return nil
}

const (
	writtenAnew = "it was written anew since"
	staleReason = "its tool generates it anew"
)

// mayHoldEdits reports whether a generated file may contain manual edits, and so needs a backup before it is
// regenerated. For example, people append certificates to the CA bundle.
func mayHoldEdits(at string) bool { return host.Beneath(at, "/etc") }

// StaleBackups returns the backups that Regenerate will make of the files in r.Stale.
func (r *Return) StaleBackups() (all []state.Kept) {
	for _, f := range r.Stale {
		if mayHoldEdits(f.Path) {
			all = append(all, port.KeptNote(f.Path, f.Node, staleReason))
		}
	}
	return all
}

// StaleFiles returns the paths of the generated files, like the initramfs, that must be rebuilt after the undo.
func (r *Return) StaleFiles() (all []string) {
	for _, f := range r.Stale {
		all = append(all, f.Path)
	}
	return all
}

// AddStale adds generated files, like the initramfs, to those that are rebuilt after the undo. Pass the files that an
// earlier undo of the same paths rebuilt. That rebuild was not recorded as a change, so Plan cannot find them.
func (r *Return) AddStale(w *port.World, files []string) error {
	for _, at := range files {
		now, err := Look(w.Host, w.Dirs, at)
		if err != nil {
			return err
		}
		if now.Type == host.File && generatorOf(at) != nil && !slices.Contains(r.StaleFiles(), at) {
			r.Stale = append(r.Stale, replace.PathNode{Path: at, Node: now})
		}
	}
	return nil
}

// staleRemarks returns a sentence for each stale file that names the tool which regenerates it.
func (r *Return) staleRemarks() (all []string) {
	for _, f := range r.Stale {
		all = append(all, path.Base(generatorOf(f.Path).argv[0])+" generates "+host.Quoted(f.Path)+" anew")
	}
	return all
}

// Regenerate runs the tools that generate the given files, each tool once. The callback executes each tool, so that
// the caller can record which files it changes.
func Regenerate(w *port.World, keep replace.Keeper, files []string, run func(host.Command) (host.Output, error)) error {
	ran := map[string]bool{}
	for _, at := range files {
		w.Forget()
		now, err := Look(w.Host, w.Dirs, at)
		if err != nil {
			return err
		}
		g := generatorOf(at)
		if g == nil || now.Type != host.File || !g.canRun(w, nil) {
			continue
		}
		if mayHoldEdits(at) {
			if err := keep(at, now, staleReason, func() (*os.File, error) { return w.Host.OpenAt(at) }); err != nil {
				return err
			}
		}
		if ran[g.input] {
			continue
		}
		ran[g.input] = true
		if _, err := run(host.Command{Argv: g.argv, Changes: true, ClipOutput: true, DefaultUmask: true, Timeout: w.Timeout}); err != nil {
			return fmt.Errorf("generate %s anew: %w", host.Quoted(at), err)
		}
		w.Host.Regenerated = append(w.Host.Regenerated, at)
	}
	return nil
}

// RegenerateUnwatched is Regenerate for a caller that does not record the changes of the tools.
func RegenerateUnwatched(ctx context.Context, w *port.World, keep replace.Keeper, files []string) error {
	return Regenerate(w, keep, files, func(c host.Command) (host.Output, error) { return w.Host.Do(ctx, c) })
}

// GeneratedSort is the type of the journal entries that mark a generated file, like the initramfs, as out of date.
const GeneratedSort = "generated file"

// RegenerateLast schedules files for regeneration at the end of the run, because their tools read files that the run
// may still remove. The schedule is journaled, so the next run finds it after a crash.
func RegenerateLast(w *port.World, t *port.Turn, files []string) {
	for _, file := range files {
		port.SetLedgerEntry(t, w, GeneratedSort, file, &struct{}{})
	}
}
