// Package reconcilers lists all kinds, and dispatches the engine's calls to them. Plan and apply use it, so they need
// not know any kind by name.
//
// README.md maps the folders. Read port first, the contract that all reconcilers implement. single implements it for simple
// kinds, of which hostname is the smallest. host accesses the machine, and swap replaces paths safely.
package reconcilers

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/access"
	"golem/reconcilers/kinds/apt"
	"golem/reconcilers/kinds/archive"
	"golem/reconcilers/kinds/command"
	"golem/reconcilers/kinds/compose"
	"golem/reconcilers/kinds/container"
	"golem/reconcilers/kinds/database"
	"golem/reconcilers/kinds/dataset"
	"golem/reconcilers/kinds/debconf"
	"golem/reconcilers/kinds/dnf"
	"golem/reconcilers/kinds/file"
	"golem/reconcilers/kinds/file/recursive"
	"golem/reconcilers/kinds/git"
	"golem/reconcilers/kinds/hostname"
	"golem/reconcilers/kinds/kernel"
	"golem/reconcilers/kinds/locale"
	"golem/reconcilers/kinds/mount"
	"golem/reconcilers/kinds/process"
	"golem/reconcilers/kinds/repository"
	"golem/reconcilers/kinds/service"
	"golem/reconcilers/kinds/user"
	"golem/reconcilers/port"
	"golem/reconcilers/system/apparmor"
	"golem/reconcilers/undo/changeset"
	"golem/reconcilers/upgrade"
	"golem/scrolls"
	"golem/state"
)

// list has all reconcilers, in the order in which their kinds are shown to users. Add a new kind's reconciler here.
var list = []port.Reconciler{
	file.Reconciler{},
	recursive.Reconciler{},
	apt.Reconciler{},
	upgrade.Reconciler{}.WithStore(CheckpointsIn),
	repository.Reconciler,
	dnf.Reconciler{},
	service.Reconciler{},
	service.UserReconciler,
	process.Reconciler,
	command.Reconciler,
	command.GeneratedReconciler,
	git.Reconciler,
	compose.Reconciler{},
	container.Reconciler,
	container.NetworkReconciler,
	container.ImageReconciler,
	user.UserReconciler,
	user.LingerReconciler,
	user.GroupReconciler,
	access.Reconciler,
	hostname.Reconciler,
	locale.Reconciler,
	kernel.ParameterReconciler,
	kernel.ModuleReconciler,
	mount.MountReconciler,
	mount.SwapReconciler,
	debconf.Reconciler,
	database.DatabaseReconciler,
	database.UserReconciler,
	database.AsideReconciler,
	archive.Reconciler{},
	dataset.Reconciler,
}

// init derives these variables from list.
var (
	// All are the kinds of glyph.
	All []*port.Kind
	// Reconcilers maps each resource type (Sort) to its reconciler.
	Reconcilers = map[string]port.Reconciler{}

	byName = map[string]*port.Kind{}
)

func init() {
	port.UseProviders(list)
	changeset.Use(map[string]changeset.Lister{port.PackageSort: apt.ChangeSets, command.Sort: command.ChangeSets})
	byName[upgrade.Kind.Name] = &upgrade.Kind
	for _, rec := range list {
		Reconcilers[rec.Sort()] = rec
		for _, kind := range rec.Kinds() {
			All = append(All, kind)
			byName[kind.Name] = kind
		}
	}
}

// Kinds returns the syntax of every kind, for loading scrolls.
func Kinds() []scrolls.Kind {
	kinds := make([]scrolls.Kind, len(All))
	for i, k := range All {
		kinds[i] = k.Kind
	}
	return kinds
}

// KindOf returns the kind of that name; nil where this golem knows none.
func KindOf(name string) *port.Kind { return byName[name] }

// FormOf returns the variant of g's kind that applies to g (see Kind.Form), or nil for an unknown kind.
func FormOf(g *scrolls.Glyph) *port.Kind { return KindOf(g.Kind).Of(g) }

// CID returns the content id of a glyph; "" for one whose kind this golem does not know.
func CID(g *scrolls.Glyph) scrolls.ContentID { return KindOf(g.Kind).CID(g) }

// Refresh calls every port.Refresher, to update data like apt's lists before planning.
func Refresh(ctx context.Context, w *port.World, declared, applied []*scrolls.Glyph) error {
	for _, rec := range list {
		if r, ok := rec.(port.Refresher); ok {
			if err := r.Refresh(ctx, w, declared, applied); err != nil {
				return err
			}
		}
	}
	return nil
}

// Download fetches the glyphs' URL sources to scratch files. Unlike Refresh, it changes nothing permanently.
func Download(ctx context.Context, w *port.World, declared []*scrolls.Glyph) error {
	return archive.Reconciler{}.Refresh(ctx, w, declared, nil)
}

// ExpanderOf returns a kind's reconciler if it is a port.Expander, and nil otherwise.
func ExpanderOf(kind string) port.Expander {
	if k := KindOf(kind); k != nil {
		for _, rec := range list {
			if r, ok := rec.(port.Expander); ok && rec.Sort() == k.Sort {
				return r
			}
		}
	}
	return nil
}

// Review calls every port.Reviewer, and returns all problems that they find.
func Review(ctx context.Context, w *port.World, glyphs []*scrolls.Glyph) []port.Mistake {
	var all []port.Mistake
	for _, rec := range list {
		if r, ok := rec.(port.Reviewer); ok {
			all = append(all, r.Review(ctx, w, glyphs)...)
		}
	}
	return all
}

// AfterReboot lets each reconciler undo the effects of a boot on an interrupted change, like the mount of a new fstab line.
// Crash recovery calls it right after undoing s.
func AfterReboot(ctx context.Context, w *port.World, store port.Store, s *state.Step) error {
	for _, rec := range list {
		if r, ok := rec.(port.RebootRecoverer); ok {
			if err := r.AfterReboot(ctx, w, store, s); err != nil {
				return err
			}
		}
	}
	return nil
}

// Try runs each planned change that supports it, like a captured command, in a sandbox that leaves the host unchanged.
// It reports whether any ran.
func Try(ctx context.Context, w *port.World, turns []*port.Turn) (did bool, err error) {
	for _, t := range turns {
		rec, ok := Reconcilers[t.Sort].(port.Trier)
		if !ok {
			continue
		}
		one, err := rec.Try(ctx, w, t)
		if err != nil {
			return did, err
		}
		did = did || one
	}
	return did, nil
}

// Trials returns the results of the sandbox runs that Try made, so that a saved plan can include them. The results are
// keyed by resource type, and their files by hash.
func Trials(h *host.Host) (saved map[string]json.RawMessage, files map[string]string, err error) {
	saved, files = map[string]json.RawMessage{}, map[string]string{}
	for _, rec := range list {
		if own, ok := rec.(port.Trier); ok {
			body, more, err := own.Trials(h)
			if err != nil {
				return nil, nil, err
			}
			maps.Copy(files, more)
			if len(body) > 0 {
				saved[rec.Sort()] = body
			}
		}
	}
	return saved, files, nil
}

// Recall loads from a saved plan the results of the commands that were run in a sandbox during planning.
func Recall(h *host.Host, saved map[string]json.RawMessage, dir string) error {
	for sort, body := range saved {
		own, ok := Reconcilers[sort].(port.Trier)
		if !ok {
			return fmt.Errorf("recall what was tried: this golem does not know how to try a %q", sort)
		}
		if err := own.Recall(h, body, dir); err != nil {
			return err
		}
	}
	return nil
}

// Flush calls every port.Flusher, for work like `systemctl daemon-reload`. It first unloads the AppArmor profiles of removed files.
func Flush(ctx context.Context, w *port.World) error {
	if err := apparmor.Of(w.Host).Sync(ctx, w.Timeout); err != nil {
		return err
	}
	for _, rec := range list {
		if f, ok := rec.(port.Flusher); ok {
			if err := f.Flush(ctx, w); err != nil {
				return err
			}
		}
	}
	return nil
}

// Sweep plans the removal of resources that golem created implicitly and no longer needs, like parent directories.
func Sweep(ctx context.Context, w *port.World) ([]*port.Turn, error) {
	var turns []*port.Turn
	for _, rec := range list {
		swept, err := rec.Sweep(ctx, w)
		if err != nil {
			return nil, err
		}
		turns = append(turns, swept...)
	}
	return turns, nil
}

// NeedsPlace reports whether a glyph needs its path and parent directories to exist.
// A glyph that only removes a resource, or content from a file, does not.
func NeedsPlace(g *scrolls.Glyph) bool {
	kind := FormOf(g)
	mayOnlyRemove := kind != nil && kind.Edit != nil && kind.Edit.OnlyRemoves != nil
	return !port.Absent(g.Attrs) && (!mayOnlyRemove || !kind.Edit.OnlyRemoves(g))
}

// HiddenAttrs names the attributes of a glyph that are not to be shown.
func HiddenAttrs(g *scrolls.Glyph) []string {
	kind := KindOf(g.Kind)
	all := g.Secret
	if kind != nil && kind.Secret != nil { // glyphs that an older golem stored do not list these attributes in g.Secret
		all = slices.Concat(all, kind.Secret(g.Attrs))
	}
	if kind != nil && g.Attrs["sensitive"] == true {
		all = slices.Concat(all, kind.Hidden)
	}
	return all
}

// Keeps lists the paths that a glyph uses besides its own resource. golem must not clean up their parent directories
// while it manages the glyph.
func Keeps(w *port.World, resource string, g *scrolls.Glyph) []string {
	kind := FormOf(g)
	if kind == nil {
		return nil
	}
	if k, ok := Reconcilers[kind.Sort].(port.PathUser); ok {
		return k.Keeps(w, resource, g)
	}
	if kind.Keeps == nil {
		return nil
	}
	var kept []string
	for _, p := range kind.Keeps(g) {
		real := w.MovedPath(p)
		if path.IsAbs(resource) && path.Base(real) == path.Base(resource) { // a single.PathNamer's own path, perhaps below a link
			real = resource
		}
		kept = append(kept, real)
	}
	return kept
}

// Writes lists the files that a glyph writes although its resource is not a file, like a sysctl's file in
// /etc/sysctl.d.
func Writes(g *scrolls.Glyph) []string {
	if kind := KindOf(g.Kind); kind != nil && kind.Writes != nil {
		return kind.Writes(g)
	}
	return nil
}

// Brings returns the keys of the glyphs that g implies, like the fstab line of a mount.
func Brings(g *scrolls.Glyph) []scrolls.Key {
	kind := KindOf(g.Kind)
	if kind == nil || kind.Brings == nil {
		return nil
	}
	var keys []scrolls.Key
	for _, b := range kind.Brings(g.Attrs) {
		keys = append(keys, KindOf(b.Kind).KeyOf(b.Attrs))
	}
	return keys
}

// Triggers lists the actions that g requests when other glyphs change, like a service's restart_on.
func Triggers(g *scrolls.Glyph) []port.Trigger {
	kind := KindOf(g.Kind)
	if kind == nil || kind.Triggers == nil {
		return nil
	}
	return kind.Triggers(g)
}

// FiresLast reports whether a glyph's triggers still fire in the run that removes the glyph.
func FiresLast(g *scrolls.Glyph) bool {
	kind := FormOf(g)
	if kind == nil {
		return false
	}
	_, ok := Reconcilers[kind.Sort].(port.LastFirer)
	return ok
}

// UndoNeeds reports whether a glyph's undo runs a command, which may depend on earlier glyphs of the scroll.
func UndoNeeds(g *scrolls.Glyph) bool { return len(undoOf(g)) > 0 }

// Shared reports whether several independent glyphs can manage one resource of this type.
func Shared(sort string) bool {
	_, ok := Reconcilers[sort].(port.Sharer)
	return ok
}

// Occupies reports whether a glyph declares its whole resource. A glyph that only edits part of a file, or unpacks an
// archive into a directory, does not.
func Occupies(g *scrolls.Glyph) bool {
	kind := FormOf(g)
	return kind != nil && (kind.IsBase() || !Shared(kind.Sort))
}

// Batch returns the longest prefix of the planned changes that can be applied together, as in one apt transaction.
func Batch(turns []*port.Turn) []*port.Turn {
	end := 1
	canJoin := func(t *port.Turn) bool { return t.Step != nil && t.Sort == turns[0].Sort && t.Leave == turns[0].Leave }
	for end < len(turns) && canJoin(turns[end]) {
		end++
	}
	return turns[:Of(turns[0].Request).Batch(turns[:end])]
}

// FreesPorts reports whether a planned change runs programs with unknown effects, and so may release any network port.
func FreesPorts(t *port.Turn) bool {
	_, tracksPorts := Reconcilers[t.Sort].(port.PortTeller)
	return t.Acts && t.RunsPrograms && !tracksPorts
}

// Description returns the scroll's own text for g, or "". g may be nil.
func Description(g *scrolls.Glyph) string {
	if g == nil || KindOf(g.Kind) == nil {
		return ""
	}
	return KindOf(g.Kind).Description(g)
}
