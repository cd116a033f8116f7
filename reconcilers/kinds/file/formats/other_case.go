package formats

import (
	"slices"
	"strings"
)

// OtherCase returns w's section and key as an INI text spells them, if the text has one of them in another letter case, and
// no dialect says whether case matters. Otherwise it returns nil. line is the place of that spelling.
func OtherCase(format string, text []byte, w Wish) (steps []string, line int) {
	if format != "ini" {
		return nil, 0
	}
	t, err := ini.aim(w)
	if err != nil || t.which != nil {
		return nil, 0
	}
	s, err := ini.read(text, t)
	if err != nil || s.dialect != plainINI {
		return nil, 0
	}
	for _, r := range s.rows {
		section := s.blocks[r.block].name
		isTwin := strings.EqualFold(section, t.block) && strings.EqualFold(r.key, t.key)
		isSame := section == t.block && r.key == t.key
		if r.kind == pairRow && isTwin && !isSame {
			return []string{section, r.key}, placeOf(text, r.keyStart, "").Line
		}
	}
	i := slices.IndexFunc(s.blocks, func(b block) bool { return b.name != t.block && strings.EqualFold(b.name, t.block) })
	if i < 0 || w.Absent {
		return nil, 0
	}
	return []string{s.blocks[i].name, t.key}, placeOf(text, s.rows[s.blocks[i].head].start, "").Line
}
