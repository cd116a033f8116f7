package formats

import (
	"cmp"
	"path"
	"slices"
	"strings"
)

// A listRule says what separates the words of some keys.
type listRule struct {
	keys string // patterns of names, in lower case
	// marks are the characters that separate words. A blank stands for all white space. golem writes the first, unless the
	// value has another.
	marks string
}

const (
	sshCommaLists = "ciphers macs *algorithms *keytypes preferredauthentications proxyjump logverbose"
	systemdAdding = `after before wants requires requisite bindsto partof upholds conflicts onfailure onsuccess requiresmountsfor
		wantedby requiredby upheldby also alias documentation condition* assert* *environment environmentfile
		execstart* execstop* execreload execcondition execsearchpath listen* oncalendar on*sec path* *paths sockets
		runtimedirectory statedirectory cachedirectory logsdirectory configurationdirectory supplementarygroups *exitstatus
		ambientcapabilities capabilityboundingset systemcallfilter restrictaddressfamilies deviceallow ipaddress* *credential*
		address gateway dns fallbackdns domains ntp fallbackntp allowedips vlan publishport volume`
)

var (
	sshLists = []listRule{{sshCommaLists, ","}, {"*", " "}}
	// variableLists are the conventions for variables, whichever program reads them.
	variableLists = []listRule{
		{"*path xdg_*_dirs", ":"}, {"no_proxy", ","}, {"grub_cmdline* *opts *options *args *flags ipt_modules", " "},
	}
)

// isAmong reports whether a key matches one of the patterns, which are separated by white space.
func isAmong(key, patterns string) bool {
	key = strings.ToLower(key)
	for pattern := range strings.FieldsSeq(patterns) {
		if matches, _ := path.Match(pattern, key); matches || pattern == "*" { // the patterns are constants
			return true
		}
	}
	return false
}

// marksOf returns the characters that separate the words of a key, or "" if golem does not know them.
func (g *Grammar) marksOf(key string) string {
	if i := slices.IndexFunc(g.lists, func(rule listRule) bool { return isAmong(key, rule.keys) }); i >= 0 {
		return g.lists[i].marks
	}
	return ""
}

// grammarOf returns the grammar of a parsed text. That of an unknown program's keywords is empty.
func (d *lineFormat) grammarOf(s *sheet, w Wish) *Grammar {
	if d == keyword {
		return grammarNamed(w.Dialect)
	}
	return s.dialect.grammar()
}

// effective takes the rows that set a key, and returns those whose values the program uses, in order.
func (d *lineFormat) effective(s *sheet, t target, w Wish, found []int) []int {
	if len(found) == 0 {
		return nil
	}
	from := len(found) - 1
	switch {
	case d == env:
		for from > 0 && refersTo(s.raw(s.rows[found[from]]), t.key) {
			from--
		}
	case !isAmong(t.key, d.grammarOf(s, w).adds):
		i := d.winner(t, found)
		return found[i : i+1]
	default:
		resets := func(i int) bool { return d.voids != nil && d.voids(s, s.raw(s.rows[found[i]])) }
		for from > 0 && !resets(from-1) {
			from--
		}
	}
	return found[from:]
}

// refersTo reports whether a shell's value includes the variable's earlier value.
func refersTo(raw, name string) bool {
	for _, reference := range []string{"$" + name, "${" + name} {
		if _, rest, found := strings.Cut(raw, reference); found && (rest == "" || !has(alphanumeric+"_", rest[0])) {
			return raw[0] != '\''
		}
	}
	return false
}

// addedTo returns the earlier rows to which the key's last row adds, if w's value is to replace them all.
func (d *lineFormat) addedTo(s *sheet, t target, w Wish, found []int) []int {
	resets := d.voids != nil && w.Value == ""
	hasSeveralLines := d != env && len(found) > 1
	if !w.replacesAll || !hasSeveralLines || resets {
		return nil
	}
	rows := d.effective(s, t, w, found)
	return rows[:len(rows)-1]
}

// joined returns w's value, with a list joined as the file's program separates the words of that key. A list stays a list
// if golem does not know the separator, or if the format has its own way to write one.
func (e Editor) joined(w Wish) (any, error) {
	list, isList := w.Value.([]any)
	if !isList || w.Member || len(w.Steps) == 0 {
		return w.Value, nil
	}
	g, key := grammarNamed(w.Dialect), w.lastName()
	marks := g.marksOf(key)
	if isAmong(key, g.single) {
		marks = cmp.Or(marks, " ")
	}
	isOwnSeparator := marks == "\n" || (e.lines == keyword && marks == " ")
	if marks == "" || isOwnSeparator {
		return w.Value, nil
	}
	words := make([]string, len(list))
	for i, v := range list {
		word, err := g.plainText(v)
		if err != nil {
			return nil, err
		}
		words[i] = g.inList(key, word)
		isQuoted := isAmong(key, g.quoted) && g.wrapped(words[i])
		isOneWord := word != "" && (isQuoted || !strings.ContainsAny(word, marks))
		isWholeLine := isAmong(key, g.single) || listDoubt(w) != nil
		if !isOneWord && !isWholeLine {
			return nil, refuse("%s in the list is not one word for this program; write the whole value as one text", quote(word))
		}
	}
	return strings.TrimSpace(strings.Join(words, marks[:1])), nil
}

// linesOf returns the members of a list as the lines of one value, if the program splits the key's value at line breaks.
func (g *Grammar) linesOf(key string, value any) (lines []string, ok bool) {
	list, _ := value.([]any)
	if len(list) == 0 || g.marksOf(key) != "\n" {
		return nil, false
	}
	for _, member := range list {
		line, isText := member.(string)
		if !isText || line == "" || g.checkRaw(line) != nil {
			return nil, false
		}
		lines = append(lines, line)
	}
	return lines, true
}
