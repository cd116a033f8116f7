package systemd

import (
	"slices"
	"strings"

	"golem/scrolls"
)

// suffixes are the types of unit that systemd has.
var suffixes = []string{
	"service", "socket", "timer", "path", "target", "mount", "automount", "swap", "slice", "scope", "device",
}

// Suffix is the type at the end of a unit's name, like "socket"; "" if there is none.
func Suffix(name string) string {
	i := strings.LastIndexByte(name, '.')
	if i < 0 || !slices.Contains(suffixes, name[i+1:]) {
		return ""
	}
	return name[i+1:]
}

// FullName is a unit's name with its suffix. A name without one means a service.
func FullName(name string) string {
	if Suffix(name) == "" {
		return name + ".service"
	}
	return name
}

// splitName splits "getty@tty1.service" into "getty", "tty1" and "service". templated is true if the name has an "@".
func splitName(name string) (prefix, instance, suffix string, templated bool) {
	suffix = Suffix(name)
	prefix, instance, templated = strings.Cut(strings.TrimSuffix(name, "."+suffix), "@")
	return prefix, instance, suffix, templated
}

// TemplateOf is the template that a unit is an instance of; "" if it is no instance.
func TemplateOf(name string) string {
	prefix, instance, suffix, templated := splitName(name)
	if !templated || instance == "" {
		return ""
	}
	return prefix + "@." + suffix
}

// maxName is the length that systemd allows for a unit's name.
const maxName = 255

// CheckName validates the syntax of a unit's name. attr is the attribute that holds the name.
func CheckName(attr, name string) []scrolls.Problem {
	one := func(summary, detail string) []scrolls.Problem {
		return []scrolls.Problem{{Attr: attr, Summary: summary, Detail: detail}}
	}
	if name == "" {
		return one("Unit name is empty", "Write the unit's name, like \"nginx.service\".")
	}
	if strings.Contains(name, "/") {
		return one("Not a unit name", "\""+name+"\" is a path. Write the unit's name, like \"nginx.service\" or \"srv-data.mount\".")
	}
	full := FullName(name)
	for _, c := range []byte(full) {
		letter := (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9')
		if !letter && !strings.ContainsRune(`:-_.\@`, rune(c)) {
			return one("Not a unit name", "\""+name+"\" holds a character that no unit's name has. Letters, digits and : - _ . \\ @ may stand in one.")
		}
	}
	prefix, instance, suffix, templated := splitName(full)
	switch {
	case len(full) > maxName:
		return one("Unit name is too long", "A unit's name has at most 255 characters.")
	case prefix == "":
		return one("Not a unit name", "\""+name+"\" is only the end of a name. Write it whole, like \"nginx.service\".")
	case templated && instance == "":
		return one("Template without an instance",
			"\""+full+"\" is a template, and only an instance of it can run. Name one, like \""+prefix+"@NAME."+suffix+"\".")
	}
	return nil
}
