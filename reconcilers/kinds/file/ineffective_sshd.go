package file

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"golem/internal/hcltext"
	"golem/reconcilers/kinds/file/edit"
	"golem/reconcilers/port"
	"golem/reconcilers/system/sshd"
	"golem/scrolls"
)

// sshd takes the first value that it reads for a keyword, and reads its drop-ins at the Include line.

// sshdHarms returns the harm of a glyph with a setting that sshd does not take.
func sshdHarms(w *port.World, t *port.Turn, g *scrolls.Glyph) []port.Harm {
	if !strings.HasPrefix(t.Resource, path.Dir(sshd.ConfigFile)+"/") || edit.OnlyRemoves(g) {
		return nil
	}
	files := port.PlannedFiles{World: w}
	config := port.Remember(w, "sshd's files after the run", func() sshd.Config { return sshd.ReadConfig(files) })
	var harm []port.Harm
	for _, copied := range sshdSettingsOf(g, config, func(file string) bool { return files.Real(file) == t.Resource }) {
		h, isLost := overriddenSettings(w, t, g, config, copied)
		if !isLost && len(copied) > 0 {
			h, isLost = strandedSetting(w, g, config, config[copied[0]])
		}
		if !isLost {
			return nil // one copy of the text is in effect
		}
		harm = []port.Harm{h}
	}
	return harm
}

// sshdSettingsOf returns, for each copy of g's text in its file, the indexes of its settings in config.
func sshdSettingsOf(g *scrolls.Glyph, config sshd.Config, isItsFile func(file string) bool) (copies [][]int) {
	var inFile []int
	isInFile := false
	for i, l := range config {
		if i == 0 || l.File != config[i-1].File { // isItsFile resolves a path, which is too slow for each line
			isInFile = isItsFile(l.File)
		}
		if isInFile {
			inFile = append(inFile, i)
		}
	}
	switch g.Kind {
	case FileKind.Name:
		if declaresWholeText(g) {
			return [][]int{inFile}
		}
	case EntryKind.Name:
		steps, match := edit.EntrySetting(g.Attrs).Steps, ""
		if words := strings.Fields(steps[0].Name); len(steps) > 1 && len(words) > 1 {
			match = sshd.Criteria(words[1:])
		}
		for _, i := range inFile {
			if config[i].Match == match && strings.EqualFold(config[i].Keyword, steps[len(steps)-1].Name) {
				return [][]int{{i}}
			}
		}
	case LineKind.Name, RegionKind.Name:
		own := slices.DeleteFunc(sshd.ParseLines(edit.DeclaredText(g)), func(l sshd.Line) bool { return l.Keyword == "match" || l.Keyword == "include" })
		for from := 0; len(own) > 0 && from+len(own) <= len(inFile); from++ {
			if run := inFile[from : from+len(own)]; slices.EqualFunc(run, own, func(i int, l sshd.Line) bool { return config[i].Text == l.Text }) {
				copies = append(copies, run)
			}
		}
	}
	slices.Reverse(copies) // the first copy gives the harm
	return copies
}

// overriddenSettings returns the harm of the lines that win over some of g's own, which are indexes of config.
func overriddenSettings(w *port.World, t *port.Turn, g *scrolls.Glyph, config sshd.Config, own []int) (h port.Harm, isLost bool) {
	var certain, doubtful []sshd.Line
	for _, i := range own {
		for _, winner := range config.Overriding(i) {
			isOtherFile := winner.File != config[i].File
			// A whole file may be the default that another file of the scroll refines, or the host's own, which the scroll only records.
			isLayered := isOtherFile && declaresSshdLine(w, winner)
			isRecorded := t.Resource == sshd.ConfigFile && !t.Acts
			isMeant := g.Kind == FileKind.Name && (isLayered || isRecorded)
			if isMeant || w.CommandMentions(path.Base(winner.File)+" ", winner.File) {
				doubtful = append(doubtful, winner)
			} else {
				certain = append(certain, winner)
			}
		}
	}
	winners := certain
	if len(certain) == 0 {
		winners = doubtful
	}
	if len(winners) == 0 {
		return h, false
	}
	first := winners[0]
	what := fmt.Sprintf("sshd takes the first value that it reads, and %s has %q", first.Place(), first.Text)
	h = port.Harm{What: what, Left: "it has no effect: " + what, IsDoubtful: len(certain) == 0, Where: "beside this block"}
	var blocks []string
	for _, winner := range winners {
		if declaresSshdLine(w, winner) {
			h.Where = fmt.Sprintf("remove %q from the block that declares it, or give both the same value", winner.Text)
			return h, true
		}
		if block := removalOfSshdLine(w, config, winner); !slices.Contains(blocks, block) {
			blocks = append(blocks, block)
		}
	}
	h.Cures = []string{strings.Join(blocks, "\n")}
	return h, true
}

// declaresSshdLine reports whether a glyph of any scroll writes a line.
func declaresSshdLine(w *port.World, l sshd.Line) bool {
	return slices.ContainsFunc(glyphsAfterRun(w, port.PlannedFiles{World: w}.Real(l.File)), func(g *scrolls.Glyph) bool {
		if edit.OnlyRemoves(g) {
			return false
		}
		if g.Kind == EntryKind.Name {
			steps := edit.EntrySetting(g.Attrs).Steps
			return (len(steps) > 1) == l.InMatch && strings.EqualFold(steps[len(steps)-1].Name, l.Keyword)
		}
		return declaresWholeText(g) || slices.ContainsFunc(sshd.ParseLines(edit.DeclaredText(g)), func(own sshd.Line) bool { return own.Text == l.Text })
	})
}

// removalOfSshdLine returns a block that takes a line out of its file, and leaves an equal line in another Match block alone.
func removalOfSshdLine(w *port.World, config sshd.Config, l sshd.Line) string {
	lines := strings.Split(port.PlannedFiles{World: w}.Read(l.File), "\n")
	textOf := func(l sshd.Line) string { return strings.TrimSuffix(lines[l.Number-1], "\r") }
	hasTwin := slices.ContainsFunc(config, func(o sshd.Line) bool { return o.File == l.File && o.Match != l.Match && textOf(o) == textOf(l) })
	if !hasTwin {
		return port.RemovalOfLine(l.File, textOf(l))
	}
	key := hcltext.Quote(l.Text[:len(l.Keyword)])
	if l.InMatch {
		key = fmt.Sprintf("[%s, %s]", hcltext.Quote(l.MatchLine), key)
	}
	return fmt.Sprintf("entry %s {\n  key    = %s\n  absent = true\n}", hcltext.Quote(l.File), key)
}

// strandedSetting returns the harm of a line or a region that is meant for all connections, and lands in the Match block at
// the end of its file. first is its first setting.
func strandedSetting(w *port.World, g *scrolls.Glyph, config sshd.Config, first sshd.Line) (h port.Harm, isLost bool) {
	text := edit.DeclaredText(g)
	hasPlace := g.Attrs["before"] != nil || g.Attrs["after"] != nil || g.Attrs["match"] != nil
	isAppended := g.Kind != FileKind.Name && !hasPlace
	isIndented := g.Attrs["indent"] != nil || strings.TrimLeft(text, " \t") != text
	mayBeMeant := !isAppended || isIndented
	if mayBeMeant || first.IsForAll() || config.AppliesToAll(first) {
		return h, false
	}
	own := sshd.ParseLines(text)
	if len(own) == 0 || own[0].Keyword == "match" || declaresSshdLine(w, sshd.Line{File: first.File, Text: first.MatchLine}) {
		return h, false
	}
	what := fmt.Sprintf("it stands below %q, so sshd takes it only for those connections", first.MatchLine)
	return port.Harm{What: what, Cures: []string{
		`before = "(?i)^\\s*Match\\s" # for all connections`,
		`after = "(?i)^\\s*Match\\s" # only for those`,
	}}, true
}
