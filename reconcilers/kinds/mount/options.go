package mount

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"

	"golem/reconcilers/host/linux"
)

// settings holds the mount options that golem can read from the kernel. It maps a name to its option, like "write" to "ro".
type settings map[string]string

// A toggle is a setting with a fixed list of options, like rw and ro. The first is the default if the mount table shows none.
type toggle struct {
	name  string
	words []string
}

// mountFlags lists the options that apply to one mount point, not to the whole file system, in the order of
// /proc/self/mountinfo.
var mountFlags = []toggle{
	{"write", []string{"rw", "ro"}},
	{"suid", []string{"suid", "nosuid"}},
	{"dev", []string{"dev", "nodev"}},
	{"exec", []string{"exec", "noexec"}},
	{"diratime", []string{"diratime", "nodiratime"}},
	{"atime", []string{"strictatime", "noatime", "relatime"}}, // of several, the kernel uses the earliest in this list
	{"symfollow", []string{"symfollow", "nosymfollow"}},
}

// systemWrite is the settings key for whether the whole file system, and not just one mount of it, is rw or ro.
const systemWrite = "system write"

// systemFlags are the settings that every file system has. A remount resets them unless they are passed again.
var systemFlags = []toggle{{systemWrite, []string{"rw", "ro"}}, {"sync", []string{"async", "sync"}}, {"lazytime", []string{"nolazytime", "lazytime"}}}

// togglesOf returns the on/off options, like sync and async, that golem knows for a type of file system.
func togglesOf(typ string) []toggle {
	if isExt(typ) {
		return append(slices.Clip(systemFlags), toggle{"discard", []string{"nodiscard", "discard"}}, toggle{"barrier", []string{"barrier", "nobarrier"}})
	}
	return systemFlags
}

func isExt(typ string) bool { return typ == "ext2" || typ == "ext3" || typ == "ext4" }

// A valueOption is a setting like size=8m.
type valueOption struct {
	name   string
	usual  string              // the value if the kernel's table has none; "" if that is unknown
	normal func(string) string // returns the kernel's spelling of a value, or "" if unknown
}

// valuesOf returns the value options that a remount can change on a type of file system.
func valuesOf(typ string) []valueOption {
	switch {
	case typ == "tmpfs":
		half := memoryPages() / 2
		return []valueOption{{"size", kibibytes(half), normalSize}, {"nr_inodes", strconv.FormatInt(half, 10), normalCount}}
	case typ == "proc":
		levels := map[string]string{"0": "0", "off": "0", "1": "1", "noaccess": "1", "2": "2", "invisible": "2", "4": "4", "ptraceable": "4"}
		return []valueOption{{"hidepid", "0", func(v string) string { return levels[v] }}, {"gid", "0", normalCount}}
	case isExt(typ):
		commit := func(v string) string {
			if v == "0" {
				return "5"
			}
			return normalCount(v)
		}
		return []valueOption{{"commit", "5", commit}, {"errors", "", func(v string) string { return v }}}
	}
	return nil
}

func memoryPages() int64 {
	var info linux.Sysinfo_t
	_ = linux.Sysinfo(&info) // it fails only for a bad address
	return int64(info.Totalram) * int64(info.Unit) / int64(os.Getpagesize())
}

func kibibytes(pages int64) string { return fmt.Sprintf("%dk", pages*int64(os.Getpagesize())/1024) }

// amount parses a number with a suffix like k or G, as the kernel does. It returns -1 for invalid input.
func amount(text string) int64 {
	shift := 0
	if at := strings.IndexAny(strings.ToLower(text), "kmgt"); at > 0 && at == len(text)-1 {
		shift, text = 10*(1+strings.Index("kmgt", strings.ToLower(text[at:]))), text[:at]
	}
	n, err := strconv.ParseInt(text, 0, 64-shift)
	if err != nil || n < 0 {
		return -1
	}
	return n << shift
}

func normalCount(text string) string {
	if n := amount(text); n >= 0 {
		return strconv.FormatInt(n, 10)
	}
	return ""
}

// normalSize rounds a tmpfs size up to whole pages. It returns a percentage unchanged.
func normalSize(text string) string {
	page := int64(os.Getpagesize())
	switch n := amount(strings.TrimSuffix(text, "%")); {
	case n < 0:
		return ""
	case strings.HasSuffix(text, "%"):
		return text
	default:
		return kibibytes((n + page - 1) / page)
	}
}

// sameSetting reports whether an option that the kernel reports matches the declared one. A tmpfs size in percent may
// be off by a tenth: the kernel converted it to bytes when mounting, and the total memory grows after the boot.
func sameSetting(have, want string) bool {
	share, isShare := strings.CutSuffix(strings.TrimPrefix(want, "size="), "%")
	if !isShare || have == want {
		return have == want
	}
	size, wanted := amount(strings.TrimPrefix(have, "size=")), amount(share)*memoryPages()/100*int64(os.Getpagesize())
	return max(size-wanted, wanted-size) <= wanted/10
}

// take stores a mount option, like "ro" or "size=8m", in s if one of the given lists defines it. It reports whether it
// did.
func (s settings) take(word string, toggles []toggle, values []valueOption) bool {
	for _, t := range toggles {
		if at := slices.Index(t.words, word); at >= 0 {
			if had := slices.Index(t.words, s[t.name]); t.name != "atime" || had < 0 || at < had {
				s[t.name] = word
			}
			return true
		}
	}
	name, value, _ := strings.Cut(word, "=")
	for _, v := range values {
		if v.name == name && v.normal(value) != "" {
			s[name] = name + "=" + v.normal(value)
			return true
		}
	}
	return false
}

// fill adds the default of each setting that s lacks.
func (s settings) fill(toggles []toggle, values []valueOption) {
	for _, t := range toggles {
		if s[t.name] == "" {
			s[t.name] = t.words[0]
		}
	}
	for _, v := range values {
		if s[v.name] == "" && v.usual != "" {
			s[v.name] = v.name + "=" + v.usual
		}
	}
}

// settings parses a mount's options. The second result lists the file system's options that golem does not know.
func (m Mount) settings() (s settings, others []string) {
	s = settings{}
	for word := range strings.SplitSeq(m.Options, ",") {
		s.take(word, mountFlags, nil)
	}
	s.fill(mountFlags, nil)
	if m.SystemOptions == "" { // an older golem did not record them
		s[systemWrite] = s["write"]
		return s, nil
	}
	toggles, values := togglesOf(m.Type), valuesOf(m.Type)
	for word := range strings.SplitSeq(m.SystemOptions, ",") {
		if !s.take(word, toggles, values) {
			others = append(others, word)
		}
	}
	s.fill(toggles, values)
	return s, others
}

// with returns a copy of m whose options are the given settings, plus the listed options that golem does not
// interpret.
func (m Mount) with(s settings, others []string) Mount {
	var own, system []string
	for _, t := range mountFlags {
		if word := s[t.name]; t.name == "write" || word != t.words[0] {
			own = append(own, word)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(s)) {
		if !isMountFlag(name) {
			system = append(system, s[name])
		}
	}
	m.Options, m.SystemOptions = strings.Join(own, ","), strings.Join(append(system, others...), ",")
	return m
}

func isMountFlag(name string) bool {
	return slices.ContainsFunc(mountFlags, func(t toggle) bool { return t.name == name })
}

// implied maps an option to the options that it implies (mount(8)).
var implied = map[string][]string{
	"user": {"noexec", "nosuid", "nodev"}, "users": {"noexec", "nosuid", "nodev"}, "owner": {"nosuid", "nodev"}, "group": {"nosuid", "nodev"},
}

// forPrograms lists the options that only mount(8) or systemd read, and that never reach the file system.
var forPrograms = []string{
	"defaults", "auto", "noauto", "nofail", "_netdev", "nouser", "bind", "rbind", "loop", "offset", "sizelimit", "comment", "remount",
	"shared", "rshared", "slave", "rslave", "private", "rprivate", "unbindable", "runbindable",
	"atime", "norelatime", "nostrictatime", "silent", "loud",
}

// settings parses the declared options for a file system type. unchecked are the options that golem cannot verify.
func (sp spec) settings(typ string) (s settings, unchecked []string) {
	s = settings{}
	for option := range strings.SplitSeq(sp.options, ",") {
		for _, word := range implied[option] {
			s.take(word, mountFlags, nil)
		}
		name, _, _ := strings.Cut(option, "=")
		switch {
		case s.take(option, mountFlags, nil), sp.binds(), implied[option] != nil, option == "":
		case slices.Contains(forPrograms, name), strings.HasPrefix(strings.ToLower(name), "x-"):
		case !s.take(option, togglesOf(typ), valuesOf(typ)):
			unchecked = append(unchecked, option)
		}
	}
	if s["write"] != "" && !sp.binds() {
		s[systemWrite] = s["write"]
	}
	return s, unchecked
}

// differing lists the names of the settings that are not as wanted, sorted.
func differing(have, want settings) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(want)), func(name string) bool {
		return have[name] == "" || sameSetting(have[name], want[name])
	})
}

// words returns the options of the named settings, separated by commas and without duplicates.
func (s settings) words(names []string) string {
	var all []string
	for _, name := range names {
		if !slices.Contains(all, s[name]) {
			all = append(all, s[name])
		}
	}
	return strings.Join(all, ",")
}
