package formats

import "strings"

// opensslVariable matches openssl's variable references: $name, ${name}, $(name) and $section::name.
var opensslVariable = lazyRegexp(`\$(?:\{([^{}]*)\}|\(([^()]*)\)|((?:[A-Za-z0-9_]+::)?[A-Za-z0-9_]+))`)

// refers reports whether text uses openssl variables, like $dir/certs, that are all defined earlier in the file.
// openssl rejects a file with an undefined variable, so any other "$" is treated as literal text.
func (s *sheet) refers(text string) bool {
	g := s.dialect.grammar()
	if s.dialect != opensslINI || !strings.Contains(text, "$") {
		return false
	}
	plain := opensslVariable().ReplaceAllString(text, "x")
	if got, ok := g.read(plain); !ok || got != plain || g.checkRaw(plain) != nil {
		return false
	}
	defined := s.defined()
	for _, found := range opensslVariable().FindAllStringSubmatch(text, -1) {
		name := found[1] + found[2] + found[3]
		section, of, said := strings.Cut(name, "::")
		if !said {
			section, of = s.aim.block, name
		}
		hasDefault := !said && (defined["::"+of] || defined["default::"+of])
		if section != "ENV" && !defined[section+"::"+of] && !hasDefault {
			return false
		}
	}
	return true
}

// defined returns the keys that precede the target key, as "section::key".
func (s *sheet) defined() map[string]bool {
	all := map[string]bool{}
	last := len(s.blocks)
	for b := range s.blocks {
		if s.blocks[b].name == s.aim.block {
			last = b
		}
	}
	for _, r := range s.rows {
		name := s.blocks[r.block].name
		if r.block > last || (name == s.aim.block && r.key == s.aim.key) {
			break
		}
		if r.kind == pairRow {
			all[name+"::"+r.key] = true
		}
	}
	return all
}
