// Package sysctl parses the names and values of kernel parameters, as sysctl.d(5) and the kernel spell them.
package sysctl

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// ParseLine parses an assignment. ok is false for any other line.
func ParseLine(line string) (name, value string, ok bool) {
	key, value, ok := strings.Cut(strings.TrimSpace(line), "=")
	isComment := strings.IndexAny(key, "#;") == 0
	return Dotted(strings.TrimSpace(strings.TrimPrefix(key, "-"))), Plain(value), ok && !isComment
}

// Parse returns the values that a file sets, by name.
func Parse(text string) map[string]string {
	values := map[string]string{}
	for line := range strings.Lines(text) {
		if name, value, ok := ParseLine(line); ok {
			values[name] = value
		}
	}
	return values
}

// Dotted returns a parameter's name with dots between its parts.
func Dotted(name string) string {
	if first := strings.IndexAny(name, "./"); first >= 0 && name[first] == '/' {
		return Exchanged(name)
	}
	return name
}

// Exchanged swaps dots and slashes, which converts between a parameter's name and its path below /proc/sys.
func Exchanged(name string) string { return strings.NewReplacer(".", "/", "/", ".").Replace(name) }

// Plain normalizes the white space of a value.
func Plain(text string) string { return strings.Join(strings.Fields(text), " ") }

// KernelForm returns a value as the kernel prints it after a write. The last argument is the current value, or "" if
// unknown.
func KernelForm(name, value, now string) string {
	switch {
	case strings.HasSuffix(name, "_reserved_ports"):
		return portRanges(value)
	case strings.HasSuffix(name, ".stable_secret"):
		if secret, err := netip.ParseAddr(value); err == nil {
			return secret.StringExpanded()
		}
		return value
	}
	wanted, present := numbers(value), numbers(now)
	if wanted == nil || (now != "" && present == nil) {
		return value
	}
	if len(wanted) < len(present) { // the kernel leaves the other numbers as they are
		wanted = append(wanted, present[len(wanted):]...)
	}
	return strings.Join(wanted, " ")
}

// numbers returns the words of a value in decimal; nil unless all are numbers. As in C, 0x starts a hexadecimal one, and 0 an
// octal one.
func numbers(value string) []string {
	var all []string
	for word := range strings.FieldsSeq(value) {
		if n, err := strconv.ParseInt(word, 0, 64); err == nil {
			all = append(all, strconv.FormatInt(n, 10))
		} else if n, err := strconv.ParseUint(word, 0, 64); err == nil {
			all = append(all, strconv.FormatUint(n, 10))
		} else {
			return nil
		}
	}
	return all
}

// portRanges sorts a list of ports and ranges, and merges adjacent ranges. It returns an invalid list unchanged.
func portRanges(list string) string {
	var ranges [][2]uint64
	for part := range strings.SplitSeq(list, ",") {
		first, last, isRange := strings.Cut(strings.TrimSpace(part), "-")
		if !isRange {
			last = first
		}
		from, err := strconv.ParseUint(first, 0, 16)
		to, toErr := strconv.ParseUint(last, 0, 16)
		if err != nil || toErr != nil || to < from {
			return list
		}
		ranges = append(ranges, [2]uint64{from, to})
	}
	slices.SortFunc(ranges, func(a, b [2]uint64) int { return int(a[0]) - int(b[0]) })
	var parts []string
	for i := 0; i < len(ranges); {
		from, to := ranges[i][0], ranges[i][1]
		for i++; i < len(ranges) && ranges[i][0] <= to+1; i++ {
			to = max(to, ranges[i][1])
		}
		part := strconv.FormatUint(from, 10)
		if to > from {
			part += "-" + strconv.FormatUint(to, 10)
		}
		parts = append(parts, part)
	}
	return strings.Join(parts, ",")
}
