package formats

import (
	"bytes"
	"slices"
	"strings"
)

// presumedKey returns the steps of w's key in a line-based format, as far as they are known without a text.
func (e Editor) presumedKey(w Wish) []Step {
	names, last := namesOf(w.Steps), len(w.Steps)-1
	switch {
	case e.lines == ini && last == 0 && w.Dialect == phpINI.grammar().Name:
		return stepsNamed("", names[0])
	case !w.Dotted || last < 1 || e.lines == env:
	case e.lines == keyword && opensBlock(names[0]):
		return stepsNamed(withDots(names[:last]), names[last])
	case e.lines == keyword:
		return stepsNamed(withDots(names))
	case last > 1 && !grammarNamed(w.Dialect).noSections:
		return stepsNamed(names[0], withDots(names[1:]))
	}
	return w.Steps
}

// findINIKey returns w with the section and the name that its key has in an INI text.
func findINIKey(text []byte, w Wish) (Wish, *Doubt, error) {
	names := namesOf(w.Steps)
	w.Steps = Editor{lines: ini}.presumedKey(w)
	mayBePHP := w.Dialect == phpINI.grammar().Name || (w.Dialect == "" && bytes.Contains(text, []byte("[PHP]")))
	isSectionAndName := len(names) == 2 && hasSectionLine(text, names[0]) && !bytes.Contains(text, []byte(withDots(names)))
	isSettled := !w.Dotted || isSectionAndName
	if grammarNamed(w.Dialect).noSections || (isSettled && !mayBePHP) {
		return w, nil, nil
	}
	s, t, err := ini.open(text, w)
	switch {
	case err != nil:
		return w, nil, err
	case t.which == nil && s.ignoresSections(w) && !isPHPScope(t.block):
		w.Steps, w.anySection = stepsNamed(s.phpKey(names, w.Dotted)...), true
		return w, nil, nil
	case !w.Dotted:
		return w, nil, nil
	}
	key, doubt := s.dottedKey(names, w.Absent)
	w.Steps = stepsNamed(key...)
	return w, doubt, nil
}

func hasSectionLine(text []byte, name string) bool {
	header := []byte("\n[" + name + "]")
	return bytes.HasPrefix(text, header[1:]) || bytes.Contains(text, header)
}

// dottedKey divides the names into a section and a name, as the text has them.
func (s *sheet) dottedKey(names []string, absent bool) ([]string, *Doubt) {
	last := len(names) - 1
	if s.dialect == gitINI && last > 1 && !strings.Contains(names[0], " ") {
		return []string{names[0] + " " + quote(withDots(names[1:last])), names[last]}, nil
	}
	var all, existing, inSection [][]string
	for n := 1; n <= len(names); n++ {
		key := []string{withDots(names[:n%len(names)]), withDots(names[n%len(names):])} // the last key has no section
		t := target{block: key[0], key: key[1]}
		if len(ini.matches(s, t)) > 0 {
			existing = append(existing, key)
		}
		if key[0] != "" {
			all = append(all, key)
			if ini.home(s, t, nil) >= 0 {
				inSection = append(inSection, key)
			}
		}
	}
	elsewhere := s.sectionShowing(withDots(names))
	hasDottedRow := slices.ContainsFunc(s.rows, func(r row) bool { return r.kind == pairRow && strings.Contains(r.key, ".") })
	switch {
	case len(existing) == 1:
		return existing[0], nil
	case len(existing) > 1:
		return existing[0], keyDoubt("the file has this key in several spellings", existing...)
	case elsewhere > 0:
		meant := []string{s.blocks[elsewhere].name, withDots(names)}
		return all[0], keyDoubt("the whole key is a name in the section "+quote(meant[0]), meant, all[0])
	case s.dialect == goINI: // its sections have dots, like [auth.github], and its names have none
		return all[last-1], nil
	case len(s.blocks) == 1 && s.dialect == plainINI && hasDottedRow:
		return []string{"", withDots(names)}, nil
	case len(inSection) == 1:
		return inSection[0], nil
	case len(all) == 1 || absent:
		return all[0], nil
	}
	return all[0], keyDoubt("the file does not show which dot ends the name of the section", all...)
}

// ignoresSections reports whether the text is one of PHP's own INI files, whose sections are only headings. PHP-FPM's files
// have the same syntax, but their sections count.
func (s *sheet) ignoresSections(w Wish) bool {
	hasHeading := slices.ContainsFunc(s.blocks, func(b block) bool { return b.name == "PHP" })
	return s.dialect == phpINI && (hasHeading || IsNamed(w.File, phpINI.grammar().headings...))
}

// isPHPScope reports whether a section of php.ini limits its settings to a path or a host.
func isPHPScope(section string) bool {
	upper := strings.ToUpper(section)
	return strings.HasPrefix(upper, "PATH=") || strings.HasPrefix(upper, "HOST=")
}

// isGlobal reports whether section b of php.ini applies everywhere. PHP keeps a scope until the next scope begins.
func (s *sheet) isGlobal(b int) bool {
	return !slices.ContainsFunc(s.blocks[:b+1], func(b block) bool { return isPHPScope(b.name) })
}

// phpExtensions are common extensions, all of whose settings begin with the extension's name and a dot.
var phpExtensions = words("apc curl date intl mbstring mysqli mysqlnd opcache openssl phar redis session soap xdebug zlib")

// phpKey returns the name of the PHP setting that a key means, after the section in which a new line belongs. The key may
// begin with a section, as "Session.session.name" does, or not, as "date.timezone".
func (s *sheet) phpKey(names []string, dotted bool) []string {
	first, rest, whole := names[0], withDots(names[1:]), withDots(names)
	isRepeated := len(names) > 2 && names[1] == first
	looksLikeSection := first != strings.ToLower(first) || strings.Contains(first, " ") || isRepeated
	hasSection := len(names) > 1 && (!dotted || looksLikeSection)
	candidates := []string{whole}
	switch lacksPrefix := phpExtensions()[strings.ToLower(first)] && len(names) == 2 && !strings.Contains(rest, "."); {
	case lacksPrefix && dotted && !hasSection:
	case lacksPrefix && s.sectionShowing(rest) >= 0 && first != strings.ToLower(first):
		candidates = []string{rest}
	case lacksPrefix:
		candidates = []string{strings.ToLower(first) + "." + rest}
	case hasSection:
		candidates = []string{rest, whole}
	case len(ini.matches(s, target{block: first, key: rest})) > 0:
		candidates = append(candidates, rest)
	}
	for _, name := range candidates {
		if b := s.sectionShowing(name); b >= 0 {
			return []string{s.blocks[b].name, name}
		}
	}
	named := slices.IndexFunc(s.blocks, func(b block) bool { return strings.EqualFold(b.name, first) })
	switch {
	case named >= 0 && s.isGlobal(named):
		return []string{s.blocks[named].name, candidates[0]}
	case hasSection && s.isGlobal(len(s.blocks)-1):
		return []string{first, candidates[0]}
	case len(s.blocks) > 1 && s.isGlobal(1):
		return []string{s.blocks[1].name, candidates[0]}
	}
	return []string{"", candidates[0]}
}

// sectionShowing returns the section that sets the name, or else has it as a commented default, or -1. It skips PHP's scopes.
func (s *sheet) sectionShowing(name string) int {
	found := -1
	for _, r := range s.rows {
		if r.kind == pairRow && r.key == name && s.isGlobal(r.block) {
			return r.block
		}
		if key, _ := s.commentedDefault(r); key == name && key != "" && s.isGlobal(r.block) {
			found = r.block
		}
	}
	return found
}

// commentedDefault returns the key and the value of a comment like ";engine = On" or "#Port 22". Both are empty for any
// other row.
func (s *sheet) commentedDefault(r row) (key, value string) {
	if r.kind != commentRow {
		return "", ""
	}
	line := strings.TrimLeft(string(s.text[r.start:r.end]), "#; \t")
	key, value, assigns := strings.Cut(line, "=")
	if fields := strings.Fields(line); !assigns && len(fields) == 2 && s.hasKeywords {
		return fields[0], fields[1]
	}
	if !assigns {
		return "", ""
	}
	return strings.TrimSpace(key), strings.TrimSpace(value)
}
