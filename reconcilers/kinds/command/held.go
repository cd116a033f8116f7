package command

import (
	"encoding/json"
	"fmt"
	"path"
	"sync"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/reconcilers/undo/capture"
	"golem/reconcilers/undo/changeset"
	"golem/scrolls"
	"golem/state"
)

// A Held lists a command's changes to files, packages and units, so that golem can undo them. The journal stores it as
// JSON: one for each run or undo, and one that combines all of the command's runs.
type Held struct {
	Paths changeset.List `json:"paths"`
	// Libraries is true if the shared library cache must be rebuilt whenever the paths change.
	Libraries bool `json:"libraries,omitempty"`
	// Regenerated lists the files that a tool must regenerate whenever the paths change.
	Regenerated []string `json:"regenerated,omitempty"`
	// Generated lists the files, like SSH host keys, that packages had generated and that an undo removed with those packages.
	Generated []host.Bytes `json:"generated,omitempty"`
	// Stopped lists the units that golem stopped because it removed their files. A rollback starts them again.
	Stopped []string `json:"stopped,omitempty"`
	// Data lists the directories that held application data, like a database, before the command ran again. golem must
	// remember them: once the command has rewritten those files, they look like its own output, which an undo would delete.
	Data []host.Bytes `json:"data,omitempty"`
	// Since is the start of the first run that these changes cover, in Unix nanoseconds.
	Since int64 `json:"since,omitempty"`
	// Units lists the systemctl calls that golem made for the command, and Parameters the kernel parameters that it set.
	Units      []capture.UnitAction `json:"units,omitempty"`
	Parameters []Parameter          `json:"parameters,omitempty"`
	// Packages lists the packages that changed. DpkgWorked is true if somebody else changed packages between two of the
	// command's runs, or before its undo. golem then cannot simply restore dpkg's old files.
	Packages   []capture.PackageChange `json:"packages,omitempty"`
	DpkgWorked bool                    `json:"dpkg_worked,omitempty"`
	// ByHooks lists the step's paths that the host's apt hooks wrote, sorted.
	ByHooks []host.Bytes `json:"by_hooks,omitempty"`
	// Kernel has the previous values of the sysctls, mounts and so on that a command with `capture = "live"` changed.
	// An undo reports these changes, but does not revert them.
	Kernel capture.Kernel `json:"kernel,omitempty"`
	// Ran is true if these changes come from one run of the command, and not from an undo.
	Ran bool `json:"ran,omitempty"`
	// Last has only the latest run's changes, for a command that ran on the real host. They are stored here because they
	// were unknown when that run was journaled.
	Last *Held `json:"last,omitempty"`
}

// paths returns the changed paths, or nil if h is nil.
func (h *Held) paths() []changeset.Path {
	if h == nil {
		return nil
	}
	return h.Paths.Paths
}

// captures reports whether golem records the changes of a glyph's command.
func captures(g *scrolls.Glyph) bool {
	return g != nil && argumentsOf(g.Attrs).captures()
}

// runsOnCopy reports whether a glyph's command runs on a copy of the host. g may be nil.
func runsOnCopy(g *scrolls.Glyph) bool { return captures(g) && !isLive(g) }

// ownerOf returns the journal key of the command with the given name. Package changeset uses it to identify the command.
func ownerOf(resource string) string { return host.RecordKey(Sort, resource) }

// recordedSet decodes a command's changes exactly as the journal stored them, or returns nil if there are none. An undo needs
// currentSet instead, because undoing another command may have changed which version of a file must be restored.
func recordedSet(w *port.World, rec *state.Record) (*Held, error) {
	if rec == nil || len(rec.Layers) == 0 || len(rec.Layers[0].Inverse) == 0 {
		return nil, nil
	}
	var left State
	if err := json.Unmarshal(rec.After, &left); err != nil || left.Undone {
		return nil, err
	}
	// Cache the result: a set can be large, and a run needs it several times.
	known := host.Remember(&w.Host.Cache, "captured paths", func() *sync.Map { return &sync.Map{} })
	text := string(rec.Layers[0].Inverse)
	if h, ok := known.Load(text); ok {
		return h.(*Held), nil
	}
	var h Held
	err := json.Unmarshal(rec.Layers[0].Inverse, &h)
	if err == nil {
		err = h.Paths.Open(w.Blobs)
	}
	if err != nil {
		return nil, fmt.Errorf("read the record of %s: %w", rec.Layers[0].Key, err)
	}
	known.Store(text, &h)
	return &h, nil
}

// currentSet returns a command's recorded changes, corrected for undos since then, or nil if it has none. Suppose that
// command A changed a file, this command changed it again, and A was undone, perhaps earlier in this run. This command's
// undo must then restore the file from before A.
func currentSet(w *port.World, rec *state.Record) (*Held, *changeset.Other, error) {
	held, err := recordedSet(w, rec)
	if err != nil || held == nil {
		return nil, nil, err
	}
	recorded := changeset.Other{Owner: ownerOf(rec.Resource), Version: port.HashText(string(host.Encode(held))), Paths: held.paths(), Since: held.Since}
	set, there, err := changeset.WithInherited(w, recorded)
	own := *held
	own.Paths = changeset.List{Paths: set.Paths}
	if !there {
		return &own, nil, err
	}
	return &own, &set, err
}

// heldBy returns the changes that an undo of rec's command must revert, or nil if golem recorded none.
func heldBy(w *port.World, rec *state.Record) (*Held, error) {
	held, _, err := currentSet(w, rec)
	return held, err
}

// ChangeSets returns the recorded file changes of every command that golem manages. It is a changeset.Lister.
func ChangeSets(w *port.World) ([]changeset.Other, error) { return otherSets(w, "") }

// otherSets returns the recorded file changes of every managed command, except the command with the given name.
func otherSets(w *port.World, resource string) ([]changeset.Other, error) {
	var all []changeset.Other
	for _, rec := range w.RecordsOf(Sort) {
		if rec.Resource == resource {
			continue
		}
		_, set, err := currentSet(w, rec)
		if err != nil {
			return nil, err
		}
		if set != nil {
			all = append(all, *set)
		}
	}
	return all, nil
}

// rulesFor returns the options for undoing a command's file changes. They protect user data, and files that other
// commands or packages also changed.
func rulesFor(w *port.World, resource string, held *Held, mode changeset.Mode) (changeset.Rules, error) {
	others, err := otherSets(w, resource)
	rules := changeset.Rules{Mode: mode, Others: others, Explains: shippedFiles(w), BacksUpKeys: mode != changeset.Plain}
	if err != nil || held == nil {
		return rules, err
	}
	rules.Leave(held.belongsToHook)
	for _, dir := range held.Data {
		rules.Data = append(rules.Data, string(dir))
	}
	own := changeset.Index(held.paths())
	packages, err := changeset.NewerOfOtherKinds(w, Sort, held.Since, func(at string) bool { return own[at] != nil })
	rules.Since, rules.Others = held.Since, append(others, packages...)
	return rules, err
}

// undoRules returns the options for undoing a command's file changes where apt cannot remove packages, as in the sandbox.
func undoRules(w *port.World, resource string, held *Held, mode changeset.Mode) (changeset.Rules, error) {
	rules, err := rulesFor(w, resource, held, mode)
	if err != nil {
		return rules, err
	}
	worked, err := dpkgWorkedSince(w.Host, held)
	if worked || hasDeclaredPackage(w, held) {
		allStay(held).restrict(&rules, held.paths())
	}
	return rules, err
}

// dataOf returns the directories in which a planned undo found application data, like a database's files.
func dataOf(r *changeset.Return) []host.Bytes {
	var all []host.Bytes
	for _, dir := range r.DataPaths() {
		all = append(all, host.Bytes(dir))
	}
	return all
}

// withParents adds to a command's changes the directories above them that golem created for other glyphs. Undoing the
// command then also removes those directories, if they become empty.
func withParents(w *port.World, set []changeset.Path) []changeset.Path {
	known := map[string]bool{"/": true}
	for _, at := range changeset.Names(set) {
		known[at] = true
	}
	var parents []changeset.Path
	for i := range set {
		if set[i].After.Type == host.Absent {
			continue
		}
		for dir := path.Dir(string(set[i].Path)); !known[dir]; dir = path.Dir(dir) {
			known[dir] = true
			if parent, ok := w.MadeDir(dir); ok && parent.Made {
				parents = append(parents, changeset.Path{Path: host.Bytes(dir), Before: host.Nothing(), After: host.Node{Type: host.Dir}, Temp: replace.TempName()})
			}
		}
	}
	return append(parents, set...)
}
