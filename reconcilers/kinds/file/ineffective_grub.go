package file

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"golem/internal/hcltext"
	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/kinds/file/edit"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// update-grub runs its settings and then its drop-ins as shell scripts, so the last assignment wins.

const grubSettings, grubDropIns = "/etc/default/grub", "/etc/default/grub.d"

var grubAssignment = pattern.Of(`^(\s*)(?:export\s+)?(GRUB_\w+)=(?:"([^"]*)"|'([^']*)'|(\S*))`)

// A grubSetting is one assignment.
type grubSetting struct {
	file, line, name string
	words            []string // of the value, without a reference to the variable itself
	keepsEarlier     bool     // the value has such a reference
	isUnsure         bool     // the line is indented, as in a condition, or its value is computed
}

func parseGrubSettings(file, text string) (all []grubSetting) {
	for line := range strings.Lines(text) {
		found := grubAssignment().FindStringSubmatch(line)
		if found == nil {
			continue
		}
		name, value := found[2], found[3]+found[4]+found[5]
		rest := strings.NewReplacer("${"+name+"}", " ", "$"+name, " ").Replace(value)
		all = append(all, grubSetting{
			file: file, line: strings.TrimSpace(line), name: name, words: strings.Fields(rest),
			keepsEarlier: rest != value, isUnsure: found[1] != "" || strings.ContainsAny(rest, "$`"),
		})
	}
	return all
}

// grubHarms returns the harm of a glyph with a setting that a later file of GRUB replaces.
func grubHarms(w *port.World, t *port.Turn, g *scrolls.Glyph) []port.Harm {
	isDropIn := path.Dir(t.Resource) == grubDropIns && path.Ext(t.Resource) == ".cfg"
	if t.Resource != grubSettings && !isDropIn {
		return nil
	}
	files := port.PlannedFiles{World: w}
	if edit.OnlyRemoves(g) {
		return grubWordHarms(files, t, g)
	}
	var later []grubSetting
	for _, file := range files.Glob(grubDropIns + "/*.cfg") {
		if !isDropIn || file > t.Resource {
			later = append(later, parseGrubSettings(file, files.Read(file))...)
		}
	}
	var all []port.Harm
	for _, own := range grubSettingsOf(g, parseGrubSettings(t.Resource, files.Read(t.Resource))) {
		winner, missing := own.replacedBy(later)
		if winner == nil {
			continue
		}
		what := fmt.Sprintf("update-grub reads %s later, which sets %s anew", host.Quoted(winner.file), own.name)
		value := strings.Join(own.words, " ")
		if own.isList() {
			value = "$" + own.name + " " + strings.Join(missing, " ")
		}
		last := strings.TrimSuffix(later[len(later)-1].file, ".cfg") + "_local.cfg"
		if usual := grubDropIns + "/zz-local.cfg"; usual >= later[len(later)-1].file {
			last = usual
		}
		isMeant := g.Kind == FileKind.Name && (!t.Acts || len(glyphsAfterRun(w, winner.file)) > 0)
		all = append(all, port.Harm{
			What: what, Left: "it has no effect: " + what, Where: "beside this block",
			Cures:      []string{fmt.Sprintf("line %s { line = %s }", hcltext.Quote(last), hcltext.Quote(own.name+`="`+value+`"`))},
			IsDoubtful: isMeant || port.Secret(g) || w.CommandMentions(winner.file),
		})
	}
	return all
}

// grubWordHarms returns the harm of an entry with an absent word that another file of GRUB brings.
func grubWordHarms(files port.PlannedFiles, t *port.Turn, g *scrolls.Glyph) []port.Harm {
	if g.Kind != EntryKind.Name {
		return nil
	}
	wish, source := edit.EntrySetting(g.Attrs), ""
	for _, file := range append([]string{grubSettings}, files.Glob(grubDropIns+"/*.cfg")...) {
		for _, s := range parseGrubSettings(file, files.Read(file)) {
			switch {
			case s.name != wish.Steps[0].Name:
			case !s.isUnsure && slices.ContainsFunc(s.words, wish.Drops):
				source = file
			case s.isUnsure || !s.keepsEarlier:
				source = ""
			}
		}
	}
	if source == "" || source == t.Resource {
		return nil
	}
	what := "update-grub also reads " + host.Quoted(source) + ", which has this word"
	return []port.Harm{{
		What: what, Left: "it has no effect: " + what, Where: "in a copy of this entry",
		Cures: []string{"path = " + hcltext.Quote(source)}, IsDoubtful: port.Secret(g) || files.World.CommandMentions(source),
	}}
}

// grubSettingsOf returns the assignments of a file that g makes. Of an entry's, it keeps only the declared word.
func grubSettingsOf(g *scrolls.Glyph, inFile []grubSetting) (own []grubSetting) {
	for _, s := range inFile {
		isOwn := declaresWholeText(g)
		if g.Kind == EntryKind.Name {
			wish := edit.EntrySetting(g.Attrs)
			if isOwn = wish.Steps[0].Name == s.name; wish.Word != "" {
				s.words = []string{wish.Word}
			}
		} else if g.Kind != FileKind.Name {
			isOwn = strings.Contains(edit.DeclaredText(g), s.line)
		}
		if isOwn && !s.isUnsure {
			own = append(slices.DeleteFunc(own, func(earlier grubSetting) bool { return earlier.name == s.name }), s)
		}
	}
	return own
}

// isList reports whether the variable holds the kernel's parameters.
func (s grubSetting) isList() bool { return strings.HasPrefix(s.name, "GRUB_CMDLINE_") }

// replacedBy returns the later assignment by which the variable certainly ends without some words of s, and those words.
func (s grubSetting) replacedBy(later []grubSetting) (winner *grubSetting, missing []string) {
	var final []string
	for i, next := range later {
		switch {
		case next.name != s.name:
		case next.isUnsure:
			winner = nil
		case next.keepsEarlier:
			final = slices.Concat(final, next.words)
		default:
			winner, final = &later[i], next.words
		}
	}
	missing = slices.DeleteFunc(slices.Clone(s.words), func(word string) bool { return slices.Contains(final, word) })
	if len(missing) == 0 {
		return nil, nil
	}
	return winner, missing
}
