package file

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"golem/internal/hcltext"
	"golem/reconcilers/host"
	"golem/reconcilers/kinds/file/edit"
	"golem/reconcilers/port"
	"golem/reconcilers/system/facts"
	"golem/scrolls"
)

// harmsAtEnd implements port.ResourceType.HarmsAtEnd. It finds the settings that their program will not take.
func harmsAtEnd(w *port.World, t *port.Turn) (all []port.Harm) {
	for _, g := range t.Set {
		for _, h := range slices.Concat(hiddenLineHarms(w, t, g), sshdHarms(w, t, g), oldSSHHarms(w, t, g), grubHarms(w, t, g), hostFileHarms(w, t, g)) {
			h.Key = g.Key
			all = append(all, h)
		}
	}
	return slices.Concat(all, missingCronHarms(w, t), staleZoneNameHarms(w, t))
}

// declaresWholeText reports whether g is a file block whose content golem keeps as declared.
func declaresWholeText(g *scrolls.Glyph) bool {
	return g.Kind == FileKind.Name && hasContent(g.Attrs) && !isInitial(g.Attrs)
}

// hiddenLineHarms returns the harm of a line or a region that an earlier line of its file hides.
func hiddenLineHarms(w *port.World, t *port.Turn, g *scrolls.Glyph) []port.Harm {
	if !edit.IsFirstWins(t.Resource) || (g.Kind != LineKind.Name && g.Kind != RegionKind.Name) {
		return nil
	}
	return port.Remember(w, "hidden lines of "+t.Resource, func() *edit.Shadows {
		inRun := map[scrolls.Key]bool{}
		for _, g := range w.Glyphs {
			inRun[g.Key] = true
		}
		var own, foreign []*scrolls.Glyph
		for _, g := range glyphsAfterRun(w, t.Resource) {
			if inRun[g.Key] || w.ResourceOf(g.Key) != "" {
				own = append(own, g)
			} else {
				foreign = append(foreign, g)
			}
		}
		return edit.NewShadows(t.Resource, port.PlannedFiles{World: w}.Read(t.Resource), own, foreign)
	}).Harms(g)
}

// hostFileHarms returns the harm of a glyph that leaves golem's own settings with an error, unless harmsInText has found that.
func hostFileHarms(w *port.World, t *port.Turn, g *scrolls.Glyph) []port.Harm {
	if t.Resource != scrolls.HostFile || !t.Acts || len(harmsInText(g)) > 0 {
		return nil
	}
	return brokenHostFile(port.PlannedFiles{World: w}.Read(t.Resource), facts.Of(w.Host))
}

// harmsInText implements port.Kind.HarmsInText for a file. Only the host can test a golem.hcl that reads its facts.
func harmsInText(g *scrolls.Glyph) []port.Harm {
	text := port.Str(g.Attrs, "content")
	isHostFile := g.Kind == "file" && pathOf(g.Attrs) == scrolls.HostFile
	if !isHostFile || strings.Contains(text, "host.") || strings.Contains(text, "host[") {
		return nil
	}
	return brokenHostFile(text, facts.Blank())
}

func brokenHostFile(text string, hostFacts map[string]any) []port.Harm {
	err := scrolls.CheckHostFile(text, hostFacts)
	if err == nil {
		return nil
	}
	why := err.Error()
	if diags, ok := errors.AsType[*scrolls.Diagnostics](err); ok {
		first := diags.All[0]
		if why = first.Summary + ": " + first.Detail; first.Subject != nil {
			why = fmt.Sprintf("line %d: %s", first.Subject.Start.Line, why)
		}
	}
	return []port.Harm{{What: "with this file, golem could not apply a scroll any more", Where: "correct its " + strings.TrimSuffix(why, ".")}}
}

// mistypedPathHarms returns a harm for each line with a match whose file is missing, and declared by nothing else.
func mistypedPathHarms(w *port.World, t *port.Turn) (all []port.Harm) {
	replacesLine := func(g *scrolls.Glyph) bool {
		return g.Kind == LineKind.Name && g.Attrs["match"] != nil && !edit.OnlyRemoves(g)
	}
	createsFile := t.Replacement.From.Type == host.Absent && t.Replacement.To.Type == host.File
	if !createsFile || !slices.ContainsFunc(t.Set, replacesLine) {
		return nil
	}
	declaresFile := func(g *scrolls.Glyph) bool { return !replacesLine(g) && !edit.OnlyRemoves(g) }
	mayBringFile := func(earlier *port.Turn) bool {
		return earlier.RunsPrograms || (earlier.Sort != t.Sort && host.Beneath(t.Resource, earlier.Resource))
	}
	mayComeFirst := !w.Applying && slices.ContainsFunc(w.Earlier, mayBringFile)
	if mayComeFirst || slices.ContainsFunc(slices.Concat(t.Set, glyphsAfterRun(w, t.Resource)), declaresFile) {
		return nil
	}
	h := port.Harm{
		Argument: "path", What: fmt.Sprintf("there is no file %s in which match could find a line", host.Quoted(t.Resource)),
		Cures: []string{fmt.Sprintf("file %s {\n  content   = \"\"\n  overwrite = false\n}", hcltext.Quote(t.Resource))},
		Where: "above this block if the file is to be new",
	}
	if similar := scrolls.Likeliest(t.Resource, port.PlannedFiles{World: w}.Glob(path.Dir(t.Resource)+"/*")); similar != "" {
		h.What += ", but there is " + host.Quoted(similar)
		h.Where += ", or else correct the path"
	}
	for _, g := range t.Set {
		if isFromJournal := g.At.Filename == ""; replacesLine(g) && !isFromJournal { // nobody can correct a revision
			h.Key = g.Key
			all = append(all, h)
		}
	}
	return all
}
