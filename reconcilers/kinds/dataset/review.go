package dataset

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"strings"

	"golem/reconcilers/data/pending"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// Review checks all glyphs with data against the host's backup.
func (reconciler) Review(_ context.Context, w *port.World, glyphs []*scrolls.Glyph) []port.Mistake {
	var withData []*scrolls.Glyph
	var program *scrolls.Glyph
	for _, g := range glyphs {
		if g.Key == pending.ProgramKey {
			program = g
		} else if hasData(g) {
			withData = append(withData, g)
		}
	}
	if len(withData) == 0 && program == nil {
		return nil
	}
	mistakes := slices.Concat(refuseShellProgram(w, program, withData), refuseTakenNames(w, withData), pending.HoldRenamed(w, ownersIn(w, withData)))
	if program == nil { // otherwise, the module puts its own leaves first
		mistakes = append(mistakes, holdForRestore(w, withData)...)
	}
	return mistakes
}

func hasData(g *scrolls.Glyph) bool {
	if g.Kind == "file" {
		return strings.HasPrefix(string(g.Key), "file:"+pending.ItemsDir+"/")
	}
	return g.Kind == "dataset" || g.Kind == "compose" || g.Kind == "database"
}

// applicationPrefixes begin the names of the items whose paths change with their application's name.
var applicationPrefixes = []string{"compose-", "app-", "python-app-"}

// ownersIn describes the datasets and projects among some glyphs. The kind database looks after its own names.
func ownersIn(w *port.World, withData []*scrolls.Glyph) (owners []pending.Owner) {
	for _, g := range withData {
		name := argumentsOf(g.Attrs).name
		if g.Kind == "compose" {
			name = "compose-" + name
		} else if g.Kind != "dataset" {
			continue
		}
		owners = append(owners, pending.Owner{Glyph: g, Items: []string{name}, MayHaveBeen: func(item string) bool {
			isOfBoth := func(prefix string) bool { return strings.HasPrefix(name, prefix) && strings.HasPrefix(item, prefix) }
			wasSaved := func(p string) bool { return slices.Contains(pending.PathsOf(w, item), p) }
			return slices.ContainsFunc(applicationPrefixes, isOfBoth) || slices.ContainsFunc(argumentsOf(g.Attrs).paths, wasSaved)
		}})
	}
	return owners
}

// refuseShellProgram refuses a dataset or a project beside the program of golem 1.2, which would not save all of their data.
// Either may belong to another scroll.
func refuseShellProgram(w *port.World, program *scrolls.Glyph, withData []*scrolls.Glyph) []port.Mistake {
	refused := slices.DeleteFunc(slices.Clone(withData), func(g *scrolls.Glyph) bool { return !needsNewProgram(g) })
	if program == nil {
		program = ofOtherScroll(w, w.Record(port.PathSort, pending.Program))
	} else if isShellProgram(program) {
		for _, record := range w.Records {
			if needsNewProgram(ofOtherScroll(w, record)) {
				refused = append(refused, program)
			}
		}
	}
	if len(refused) == 0 || !isShellProgram(program) {
		return nil
	}
	return port.MistakesOfAll(refused[:1], "", "The module restic is too old",
		"This copy of the module restic would not back up and restore all of this data. Run: golem add --update restic")
}

// ofOtherScroll returns a record's glyph if another scroll has applied it, and otherwise nil.
func ofOtherScroll(w *port.World, record *state.Record) *scrolls.Glyph {
	if record == nil || len(record.Layers) == 0 || w.ResourceOf(record.Layers[0].Key) != "" {
		return nil
	}
	return record.Layers[0].Glyph
}

func needsNewProgram(g *scrolls.Glyph) bool {
	return g != nil && (g.Kind == "dataset" || g.Kind == "compose")
}

func isShellProgram(g *scrolls.Glyph) bool {
	return g != nil && strings.Contains(port.Str(g.Attrs, "content"), "plain_restic")
}

// refuseTakenNames keeps a dataset from replacing a file that somebody wrote by hand, whose data would leave the backup.
func refuseTakenNames(w *port.World, withData []*scrolls.Glyph) (mistakes []port.Mistake) {
	for i, g := range withData {
		file := itemPath(argumentsOf(g.Attrs).name)
		if g.Kind != "dataset" || w.Record(port.PathSort, file) != nil {
			continue
		}
		text, err := port.ReadFile(w.Host, file)
		isUnreadable := err != nil && !errors.Is(err, fs.ErrPermission) // only a plan runs without root, and the apply asks again
		if isUnreadable || (text != "" && !strings.HasPrefix(text, header)) {
			mistakes = append(mistakes, port.MistakesOfAll(withData[i:i+1], "name", "Name is taken",
				file+" names data already. Choose another name, or delete that file if the dataset replaces it.")...)
		}
	}
	return mistakes
}

// holdForRestore holds back new leaves with data while another scroll has not finished its part of a restore. They would
// start empty, or with another key for secrets.
func holdForRestore(w *port.World, withData []*scrolls.Glyph) (mistakes []port.Mistake) {
	if w.ResourceOf(pending.ProgramKey) != "" || !pending.HoldsOtherScrolls(w) {
		return nil
	}
	held := map[string]bool{}
	for _, g := range withData {
		if w.ResourceOf(g.Key) == "" && !held[g.Leaf] {
			held[g.Leaf] = true
			mistakes = append(mistakes, port.Mistake{Glyph: g, ForNow: true, Problem: scrolls.Problem{
				Summary: "A restore is not finished", Detail: "This host may still get data from its backup. First apply the scroll that has the module restic.",
			}})
		}
	}
	return mistakes
}
