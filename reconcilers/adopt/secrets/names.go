package secrets

import (
	"strings"

	"golem/internal/pattern"
)

// variant matches an optional suffix of a name, like _PROD in DB_PASS_PROD.
const variant = `([_.-](prod|production|live|staging|test|dev|old|new|\d+))?$`

var (
	identifier = pattern.Of(`[A-Za-z_][\w.-]*`)
	secretName = pattern.Of(`passw(or)?d|passphrase|secret|token|credential|api[_-]?key|` +
		`(pass|pwd|pw|auth|psk|community|salt|key)\d*` + variant)
	// vagueName matches ambiguous names like "key", whose values count as secrets only if they are long.
	vagueName = pattern.Of(`(key|auth)` + variant)
	// otherName matches settings that only sound like secrets, like proxy_pass.
	otherName = pattern.Of(`(proxy|cgi|uwsgi|grpc|memcached|by|com)_?pass$|tokens$|pub(lic)?[_-]?key$|cache_key$|` +
		`nopasswd$|(encryption|method|type|length|file|path|dir|timeout|ttl|program|chat|maps|authentication|format|command|\.so|\.conf)$`)
	// assignment matches the separator between a name and its value in most languages.
	assignment = pattern.Of(`^(["']?\]?[ \t]*(=>|:=|=|:)[ \t]*|["'][ \t]*,[ \t]*|["'][ \t]+value=|>)`)
	lastWord   = pattern.Of(`^[ \t]+("(\\.|[^"\\])*"|'[^']*'|\S+?)[ \t]*;?[ \t]*([ \t]#.*)?$`)
	lineStart  = pattern.Of(`^\x{feff}?[ \t#;/-]*(export +)?$`)
	// opensValues matches the rest of a line whose values follow on the next lines. memberStart matches the text before
	// each of those values.
	opensValues = pattern.Of(`^["']?[ \t]*[:=][ \t]*([|>][+-]?|[\[{])?[ \t]*$`)
	memberStart = pattern.Of(`^[ \t]*(- +)?(["']?[\w.-]+["']?:( +|$))?`)
	lineEnd     = pattern.Of(`[ \t]*([ \t]#.*)?$`)

	isSwitch    = pattern.Of(`^(?i:yes|no|on|off|true|false|null|nil|none|always|never|auto|required|optional|files|compat|all|\d{1,3})[;,]?$`)
	isPath      = pattern.Of(`^/(etc|var|run|usr|opt|srv|home|root|dev|tmp|mnt|data|bin|sbin|lib)(/[\w.@+*-]*)*$`)
	isReference = pattern.Of(`^(\$([A-Z_]+|[a-z_]+|\d|\{[\w:-]+\}))+$|^\$\(|^[A-Za-z_.]+(\(.*\)|\[.*\])[;,]?$|^<(/|input|.*>$)|^([{\[]|\[\]|[|>][+-]?)$`)
)

// IsSetting reports whether a setting is a secret, by its name and its value.
func IsSetting(name, value string) bool {
	name = strings.ToLower(name)
	if !secretName().MatchString(name) || otherName().MatchString(name) {
		return false
	}
	if vagueName().MatchString(name) && name != "masterauth" && len(value) < 8 {
		return false
	}
	isHarmless := isSwitch().MatchString(value) || isPath().MatchString(value) || isReference().MatchString(value)
	return len(value) >= 3 && !isHarmless
}

// byName finds the values of settings with names like "password", also in comments.
func byName(text string) []Span {
	var all []Span
	isScript := strings.HasPrefix(text, "#!")
	offset := 0
	for whole := range strings.Lines(text) {
		line := strings.TrimRight(whole, "\r\n")
		for _, m := range identifier().FindAllStringIndex(line, -1) {
			name := line[m[0]:m[1]]
			if !secretName().MatchString(strings.ToLower(name)) {
				continue
			}
			from, to := valueAfter(line, m[0], m[1], isScript)
			isProse := IsComment(line) && (strings.ContainsAny(line[from:to], " \t") || strings.HasSuffix(line[from:to], "."))
			if IsSetting(name, line[from:to]) && !isProse {
				all = append(all, Span{offset + from, offset + to, name})
			} else if opensValues().MatchString(line[m[1]:]) && !IsComment(line) {
				all = append(all, valuesBelow(text, offset+len(whole), name, indentOf(line))...)
			}
		}
		offset += len(whole)
	}
	return all
}

// IsComment reports whether a line is a comment in most languages.
func IsComment(line string) bool {
	bare := strings.TrimSpace(line)
	return strings.HasPrefix(bare, "#") || strings.HasPrefix(bare, ";") || strings.HasPrefix(bare, "//")
}

func indentOf(line string) int { return len(line) - len(strings.TrimLeft(line, " \t")) }

// valuesBelow finds the values of a multi-line list, map or string that begins at offset and belongs to a secret setting.
func valuesBelow(text string, offset int, name string, indent int) []Span {
	var all []Span
	for whole := range strings.Lines(text[offset:]) {
		line := strings.TrimRight(whole, " ,\r\n")
		isMember := indentOf(line) == indent && strings.HasPrefix(line[indent:], "- ")
		if line != "" && indentOf(line) <= indent && !isMember {
			break
		}
		from, to := unquoted(line, len(memberStart().FindString(line)), len(line))
		if IsSetting(name, line[from:to]) && !IsComment(line) {
			all = append(all, Span{offset + from, offset + to, name})
		}
		offset += len(whole)
	}
	return all
}

// valueAfter returns the range of the value that follows the name at line[start:end]. The range is empty if there is none.
func valueAfter(line string, start, end int, isScript bool) (from, to int) {
	const cdata = "><![CDATA["
	before, rest := line[:start], line[end:]
	isFirst := lineStart().MatchString(before)
	isProse := !isFirst && strings.Contains(before, "#")
	sign := assignment().FindString(rest)
	mayBeKeyword := !isProse && !isScript && !strings.HasSuffix(before, "=")
	switch {
	case sign == ">" && !strings.HasSuffix(before, "<"):
		return 0, 0
	case strings.HasPrefix(rest, cdata):
		value, _, _ := strings.Cut(rest[len(cdata):], "]]>")
		return end + len(cdata), end + len(cdata) + len(value)
	case sign == ">": // XML
		value, _, _ := strings.Cut(rest[1:], "<")
		return end + 1, end + 1 + len(value)
	case sign != "":
		from = end + len(sign)
	case strings.HasSuffix(before, "--") && strings.HasPrefix(rest, " ") && !strings.HasPrefix(rest, " -"):
		from, isFirst = end+1, false
	case mayBeKeyword && lastWord().MatchString(rest):
		m := lastWord().FindStringSubmatchIndex(rest)
		return unquoted(line, end+m[2], end+m[3])
	default:
		return 0, 0
	}
	value := line[from:]
	switch {
	case value == "":
		return 0, 0
	case strings.HasPrefix(value, `"""`), strings.HasPrefix(value, "'''"):
		inner, _, _ := strings.Cut(value[3:], value[:3])
		return from + 3, from + 3 + len(inner)
	case isQuote(value[0]):
		return unquoted(line, from, from+quotedLength(value))
	case value[0] == '[' && strings.Contains(value, "]"):
		return from, from + strings.LastIndexByte(value, ']') + 1
	case isFirst && !isScript:
		return from, from + lineEnd().FindStringIndex(value)[0]
	}
	if stop := strings.IndexAny(value, " \t\"'"); stop >= 0 {
		return from, from + stop
	}
	return from, len(line)
}

// quotedLength returns the length of the quoted string at the start of value, including the quotes.
func quotedLength(value string) int {
	for i := 1; i < len(value); i++ {
		switch value[i] {
		case '\\':
			i++
		case value[0]:
			if !strings.HasPrefix(value[i+1:], value[:1]) {
				return i + 1
			}
			i++ // YAML and SQL double a quote
		}
	}
	return len(value)
}

func unquoted(line string, from, to int) (int, int) {
	if to-from >= 2 && isQuote(line[from]) && line[to-1] == line[from] {
		return from + 1, to - 1
	}
	return from, to
}
