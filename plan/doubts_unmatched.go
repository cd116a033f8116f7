package plan

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/agext/levenshtein"

	"golem/internal/hcltext"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/port/triggers"
	"golem/scrolls"
	"golem/state"
)

// knownKeys holds the keys that a trigger can watch.
type knownKeys struct {
	declared  []scrolls.Key
	all       []scrolls.Key    // the declared keys, those of the host's list, and those that any scroll has applied
	glyphs    []*scrolls.Glyph // of the keys in all, except the held ones
	spellings map[string]bool
	paths     map[string]bool // the paths of all keys, and the directories above them
	patterns  port.Trigger    // matches the keys that declared patterns may expand to
	skipped   []scrolls.Skipped
}

func collectKnownKeys(s *scrolls.Scroll, applied []state.Applied) *knownKeys {
	k := &knownKeys{spellings: map[string]bool{}, paths: map[string]bool{}, skipped: s.Skipped}
	for _, leaf := range s.Leaves {
		k.declared = append(k.declared, leaf.Held...)
		k.glyphs = append(k.glyphs, leaf.Glyphs...)
		for _, g := range leaf.Glyphs {
			k.declared = append(k.declared, g.Key)
		}
	}
	for _, key := range k.declared {
		k.add(key)
		if port.IsPattern(string(key)) {
			k.patterns.On = append(k.patterns.On, string(key))
		}
	}
	for _, other := range s.List.Others(s.Name) {
		for _, g := range other.Glyphs {
			k.add(g.Key)
		}
	}
	for i := range applied {
		k.add(applied[i].Key)
		if g := applied[i].Glyph; g != nil {
			k.glyphs = append(k.glyphs, g)
		}
		if applied[i].Sort == port.PathSort {
			k.addPath(applied[i].Resource)
		}
	}
	return k
}

func (k *knownKeys) add(key scrolls.Key) {
	if k.spellings[string(key)] {
		return
	}
	k.all = append(k.all, key)
	for _, spelling := range port.Spellings(key) {
		k.spellings[spelling] = true
	}
	k.addPath(triggers.PathOf(key))
}

func (k *knownKeys) addPath(p string) {
	for ; p != "" && !k.paths[p]; p = p[:max(strings.LastIndexByte(p, '/'), 0)] {
		k.paths[p] = true
	}
}

// whyUnmatched returns the warning for an entry of t that matches no glyph, or "".
func (k *knownKeys) whyUnmatched(t declaredTrigger, text string) string {
	switch {
	case !slices.Contains(port.Strings(t.glyph.Attrs, t.Argument()), text): // the kind added this entry
		return ""
	case t.isInModule && strings.Contains(text, "/**/"): // a module watches for files that most scrolls lack
		return ""
	case triggers.IsPath(text):
		return k.whyPathIsUnmatched(t, strings.TrimRight(text, "/"))
	case port.IsPattern(text):
		return k.whyPatternIsUnmatched(t, text)
	case k.mayContain(text):
		return ""
	}
	detail := fmt.Sprintf("No glyph has the key %q, so %s never fires for it.", text, t.Argument())
	nearest := k.suggestEntry(t, text)
	if nearest == "" {
		return detail + " Declare that glyph, or remove the key."
	}
	return detail + fmt.Sprintf(" Did you mean %q?", nearest)
}

// suggestEntry returns the key or the path that an unknown key of t probably meant, or "".
func (k *knownKeys) suggestEntry(t declaredTrigger, text string) string {
	nearest := k.suggestKey(text, t.glyph.Key)
	if dir := triggers.PathOf(scrolls.Key(text)); k.paths[dir] && triggers.PathOf(scrolls.Key(nearest)) != dir {
		return dir
	}
	return nearest
}

// unmatchedTriggers returns, by glyph, a harm for each trigger with an exact key that nothing declares. It returns none if the
// host has further scrolls, since one that is not applied yet may declare the key.
func unmatchedTriggers(s *scrolls.Scroll, applied []state.Applied) map[scrolls.Key][]port.Harm {
	declared := declaredTriggers(s)
	isRevision := len(declared) > 0 && declared[0].glyph.At.Filename == ""
	if len(declared) == 0 || s.HasSiblings || isRevision {
		return nil
	}
	known, all := collectKnownKeys(s, applied), map[scrolls.Key][]port.Harm{}
	for _, t := range declared {
		var unknown, corrected, rest []string
		for _, text := range port.Strings(t.glyph.Attrs, t.Argument()) {
			if triggers.IsPath(text) || port.IsPattern(text) || known.whyUnmatched(t, text) == "" {
				corrected, rest = append(corrected, text), append(rest, text)
				continue
			}
			unknown = append(unknown, text)
			if meant := known.suggestEntry(t, text); meant != "" {
				corrected = append(corrected, meant)
			}
		}
		if unknown == nil {
			continue
		}
		line := func(entries []string) string { return t.Argument() + " = " + hcltext.QuoteAll(entries) }
		h := port.Harm{
			Argument: t.Argument(), What: fmt.Sprintf("no glyph has the key %q, so %s never fires for it", unknown[0], t.Argument()),
			Cures: []string{line(corrected)}, Where: "in this block, or declare that glyph",
		}
		if len(rest) > 0 {
			h.Cures = slices.Compact(append(h.Cures, line(rest)))
		} else if len(corrected) == 0 {
			h.Cures, h.Where = nil, "declare that glyph, or remove "+t.Argument()
		}
		if !slices.ContainsFunc(all[t.glyph.Key], func(other port.Harm) bool { return other.What == h.What }) { // leaves may share the glyph
			all[t.glyph.Key] = append(all[t.glyph.Key], h)
		}
	}
	return all
}

// mayContain reports whether text watches a known key, or one that a pattern or a skipped block may declare.
func (k *knownKeys) mayContain(text string) bool {
	mayBeKey := func(text string) bool {
		return k.spellings[text] || k.patterns.Matches(scrolls.Key(text)) ||
			slices.ContainsFunc(k.skipped, func(s scrolls.Skipped) bool { return s.MayDeclare(text) })
	}
	file, isFile := strings.CutPrefix(text, "file:")
	isEdited := func(kind string) bool { return mayBeKey(kind + ":" + file) }
	return mayBeKey(text) || (isFile && slices.ContainsFunc(port.KindsWith(port.EditsFile), isEdited))
}

func (k *knownKeys) whyPathIsUnmatched(t declaredTrigger, watched string) string {
	watch := triggers.Of(port.Trigger{On: []string{watched}}, nil)
	mayExpandToIt := func(key string) bool {
		declared := triggers.PathOf(scrolls.Key(key))
		return declared != "" && triggers.Contains(declared, watched)
	}
	maySkipIt := func(s scrolls.Skipped) bool {
		if s.Name == "" {
			return s.Kind == "" || s.Kind == "directory" || triggers.WritesContent(s.Kind)
		}
		return watch.Covers(scrolls.MakeKey(s.Kind, s.Name))
	}
	writesThere := func(g *scrolls.Glyph) bool { return g.Key != t.glyph.Key && watch.CoversGlyph(g) }
	isTouched := k.paths[watched] || slices.ContainsFunc(k.all, watch.Covers) || slices.ContainsFunc(k.glyphs, writesThere)
	if isTouched || slices.ContainsFunc(k.patterns.On, mayExpandToIt) || slices.ContainsFunc(k.skipped, maySkipIt) {
		return ""
	}
	detail := fmt.Sprintf("No glyph declares %q or a path beneath it, so %s never fires for it.", watched, t.Argument())
	if nearest := scrolls.Likeliest(watched, slices.Collect(maps.Keys(k.paths))); nearest != "" {
		return detail + fmt.Sprintf(" Did you mean %q?", nearest)
	}
	return detail + ` Declare a file there. For a package or a command, write its key, like "command:build".`
}

// whyPatternIsUnmatched warns of a pattern of keys only if the block misses a file in the pattern's directory. Any other
// pattern may be waiting for glyphs that are yet to be declared.
func (k *knownKeys) whyPatternIsUnmatched(t declaredTrigger, pattern string) string {
	_, identity, _ := strings.Cut(pattern, ":")
	watched, _, _ := strings.Cut(identity, ":")
	if !triggers.IsPath(watched) || !port.IsPattern(watched) {
		return ""
	}
	own := port.Trigger{On: []string{pattern}}
	maySkipIt := func(s scrolls.Skipped) bool {
		return s.Kind == scrolls.Key(pattern).Kind() && (s.Name == "" || own.Matches(scrolls.MakeKey(s.Kind, s.Name)))
	}
	if slices.ContainsFunc(k.all, own.Matches) || slices.ContainsFunc(k.skipped, maySkipIt) {
		return ""
	}
	isWholeDir := strings.Trim(path.Base(watched), "*") == ""
	if dir := path.Dir(watched); dir != "/" && (isWholeDir || !host.Protected[dir]) {
		watched = dir
	}
	for _, key := range k.declared {
		if triggers.WritesContent(key.Kind()) && triggers.Contains(watched, triggers.PathOf(key)) && !isWatchedBy(t.glyph, key) {
			return fmt.Sprintf("No glyph matches %q, so %s does not fire for %s. Write the path instead: %q.", pattern, t.Argument(), key.Typed(), watched)
		}
	}
	return ""
}

// isWatchedBy reports whether any trigger of g covers a key.
func isWatchedBy(g *scrolls.Glyph, key scrolls.Key) bool {
	return slices.ContainsFunc(port.TriggersOf(g), func(t port.Trigger) bool { return triggers.Of(t, g).Covers(key) })
}

// suggestKey returns the declared key that text probably meant: one that differs only in its kind prefix, or else the
// most similar key, or "". It skips the key passed as own, which belongs to the glyph that has the trigger.
func (k *knownKeys) suggestKey(text string, own scrolls.Key) string {
	kind, identity, _ := strings.Cut(text, ":")
	best, least := "", 0
	for _, key := range k.declared {
		if key == own {
			continue
		}
		for _, spelling := range port.Spellings(key) {
			if spelling == key.Kind()+":"+identity {
				return spelling
			}
		}
		distance := levenshtein.Distance(text, key.Typed(), nil)
		isAlike := key.Kind() == kind || distance <= 2
		if isAlike && (best == "" || distance < least) {
			best, least = key.Typed(), distance
		}
	}
	return best
}
