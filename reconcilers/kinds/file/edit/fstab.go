package edit

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"path"
	"regexp"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/host/mountinfo"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// FstabKind manages one line of /etc/fstab. Lines are compared by their fields, ignoring white space.
var FstabKind = port.Kind{
	Sort: port.PathSort,
	// If one argument of a mount is sensitive, all arguments of its fstab line are marked sensitive. Only those that really
	// contain the secret count as exposing it in /etc/fstab.
	Shields: func(g *scrolls.Glyph, attr string) bool { return !g.HasSecret(port.Str(g.Attrs, attr)) },
	Kind: scrolls.Kind{
		Name: "fstab", Version: 1, LabelAttr: "target",
		Doc: "One line of `/etc/fstab`: what is mounted at boot. A `mount` and a `swap` declare their line themselves, and mount it " +
			"now, too. Declare a `fstab` alone for what is not to be mounted now. golem adds the line, or replaces the one with the " +
			"same target. It keeps the last two fields of that line, for dump and fsck. " +
			"A line that says the same with other spaces stays. When you remove the glyph from the scroll, golem's " +
			"line is removed, and the line that it replaced comes back.",
		Attrs: []scrolls.Attr{
			{Name: "target", Type: cty.String, Doc: "The directory that it is mounted on; for swap space, the device or file. Defaults to the label."},
			{
				Name: "source", Type: cty.String, Exposed: scrolls.InContent, Default: "required, except for swap space",
				Doc: "What is mounted: a device, `LABEL=data`, `UUID=…`, `server:/export`, or `tmpfs`.",
			},
			{Name: "type", Type: cty.String, Exposed: scrolls.InContent, Default: "`auto`", Doc: "The type of the file system, like `ext4`, or `swap`."},
			{
				Name: "options", Type: cty.String, Exposed: scrolls.InContent, Default: "`defaults`",
				Doc: "The mount options, separated by commas, like `noatime,nofail`.",
			},
		},
		Identity: func(a scrolls.Attrs) []string { return []string{FstabArgumentsOf(a).Target} },
		Check:    checkFstab,
		Surface:  func(scrolls.Attrs) (string, bool) { return host.Fstab, false },
	},
	Edit: &port.Edit{Put: putFstab, Peel: peelFstab, Holds: fstabHolds, Tell: describe},
}

var oneWord = pattern.Of(`^[^\s#\x00]+$`)

func checkFstab(a scrolls.Attrs) []scrolls.Problem {
	var problems port.Problems
	args := FstabArgumentsOf(a)
	target, source, swap := args.Target, args.Source, args.IsSwap()
	isValidTarget := strings.HasPrefix(target, "/") || (swap && strings.Contains(target, "="))
	if !isValidTarget || strings.ContainsAny(target, "\n\x00") {
		problems.Add("target", "Path is not absolute", fmt.Sprintf("%q is not an absolute path, like \"/data\".", target))
	}
	switch {
	case swap && source != "":
		problems.Add("source", "Argument does not apply here", "Swap space is mounted on no directory: its target is the device or file itself.")
	case !swap && (strings.TrimSpace(source) == "" || strings.ContainsAny(source, "\n\x00")):
		problems.Add("source", "Missing argument", "Say what is mounted, as /etc/fstab has it, like source = \"LABEL=data\".")
	}
	for _, attr := range []string{"type", "options"} {
		if text, ok := a[attr].(string); ok && !oneWord().MatchString(text) {
			problems.Add(attr, "Value is not a single word", fmt.Sprintf("%q must be one word, as in /etc/fstab.", text))
		}
	}
	return problems
}

// fstabField escapes text for a field of /etc/fstab; see fstab(5).
func fstabField(text string) string {
	return strings.NewReplacer(`\`, `\134`, " ", `\040`, "\t", `\011`, "#", `\043`).Replace(text)
}

// FstabWords returns the first four fields of a glyph's line in /etc/fstab: source, target, type and options.
func FstabWords(args FstabArguments) []string {
	if args.IsSwap() {
		return []string{fstabField(args.Target), "none", "swap", cmp.Or(args.Options, "sw")}
	}
	options := cmp.Or(args.Options, "defaults")
	typ := "auto"
	if strings.Contains(","+options+",", "bind,") {
		typ = "none"
	}
	return []string{fstabField(args.Source), fstabField(args.Target), cmp.Or(args.Type, typ), options}
}

// onDevice matches sources that are block devices, which fsck can check at boot.
var onDevice = pattern.Of(`^(/dev/|(LABEL|UUID|PARTLABEL|PARTUUID|ID)=)`)

// fstabText is the whole line that golem writes for a glyph. Its last two fields are for dump and fsck.
func fstabText(args FstabArguments) string {
	words := FstabWords(args)
	needsFsck := words[2] != "swap" && words[2] != "btrfs" && words[2] != "xfs"
	if needsFsck && onDevice().MatchString(words[0]) {
		return strings.Join(words, " ") + " 0 2"
	}
	return strings.Join(words, " ") + " 0 0"
}

// FstabRow returns the line of /etc/fstab for a mount point or swap device, or "". Of several such lines it returns the
// first, which systemd uses.
func FstabRow(content []byte, target string, swap bool) string {
	return cmp.Or(fstabRows(content, target, swap)...)
}

// RivalFstabRow returns a later line that has the glyph's target but different fields, or "".
func RivalFstabRow(content []byte, a scrolls.Attrs) string {
	args := FstabArgumentsOf(a)
	for i, row := range fstabRows(content, args.Target, args.IsSwap()) {
		if i > 0 && !hasDeclaredFields(row, args) {
			return row
		}
	}
	return ""
}

func fstabRows(content []byte, target string, swap bool) (rows []string) {
	for _, entry := range mountinfo.ParseFstab(string(content)) {
		place := entry.Target
		if swap {
			place = entry.Source
		}
		if entry.Type != "" && swap == (entry.Type == "swap") && samePlace(fstabField(place), fstabField(target)) {
			rows = append(rows, entry.Line)
		}
	}
	return rows
}

// hasJoinedRows reports whether bare carriage returns separate some lines of /etc/fstab. golem would replace them as a
// single line.
func hasJoinedRows(content []byte) bool {
	for line := range bytes.Lines(content) {
		if line = bytes.TrimSpace(line); bytes.IndexByte(line, '\r') >= 0 && line[0] != '#' {
			return true
		}
	}
	return false
}

// hasDeclaredFields reports whether a line of /etc/fstab has the declared source, target, type and options.
func hasDeclaredFields(row string, args FstabArguments) bool {
	f, want := strings.Fields(row), FstabWords(args)
	if len(f) < len(want) {
		f = append(f, "defaults")
	}
	sameMount := len(f) >= len(want) && samePlace(f[0], want[0]) && samePlace(f[1], want[1])
	return sameMount && f[2] == want[2] && f[3] == want[3]
}

// samePlace reports whether two fields are equal or name the same path, like "/data/" and "/data".
func samePlace(a, b string) bool {
	local := func(field string) bool { return strings.HasPrefix(field, "/") && !strings.HasPrefix(field, "//") }
	bothLocal := local(a) && local(b)
	return a == b || (bothLocal && path.Clean(mountinfo.Unescape(a)) == path.Clean(mountinfo.Unescape(b)))
}

// An fstabInverse is the undo data of an fstab glyph. Tail has the dump and fsck fields, if they were copied from the
// replaced line.
type fstabInverse struct {
	lineInverse
	Tail string `json:"tail,omitempty"`
}

// keptTail returns the dump and fsck fields of an existing line if they also apply to the declared source, or "".
func keptTail(row string, args FstabArguments) string {
	f, want := strings.Fields(row), FstabWords(args)
	if len(f) == 0 {
		return ""
	}
	bothDevices := onDevice().MatchString(f[0]) && onDevice().MatchString(want[0])
	if !samePlace(f[0], want[0]) && !bothDevices {
		return ""
	}
	tail := []string{"0", "0"}
	for i := range tail {
		if 4+i >= len(f) || strings.Trim(f[4+i], "0123456789") != "" {
			break
		}
		tail[i] = f[4+i]
	}
	return strings.Join(tail, " ")
}

// asLine converts an fstab glyph to a line glyph. It is also given the existing line to replace, and the dump and fsck
// fields to keep, like "0 2". Both may be "".
func asLine(args FstabArguments, instead, tail string) *scrolls.Glyph {
	line := scrolls.Attrs{"line": fstabText(args)}
	if tail != "" {
		line["line"] = strings.Join(FstabWords(args), " ") + " " + tail
	}
	if instead != "" {
		line["match"], line["on_many"] = "^"+regexp.QuoteMeta(instead)+"$", "all" // somebody may have appended the line twice
	}
	return &scrolls.Glyph{Kind: LineKind.Name, Attrs: line}
}

func putFstab(g *scrolls.Glyph, content []byte, hint int) (port.PutResult, error) {
	args := FstabArgumentsOf(g.Attrs)
	row := FstabRow(content, args.Target, args.IsSwap())
	if row != "" && hasDeclaredFields(row, args) {
		return port.PutResult{Content: content, Inverse: host.Encode(lineInverse{})}, nil
	}
	inv := fstabInverse{Tail: keptTail(row, args)}
	line := asLine(args, row, inv.Tail)
	if row == "" && !args.IsSwap() { // mount -a works in order, so insert before any line that uses a path beneath the target
		line.Attrs["before"] = `^\s*([^#\s]\S*\s+)?` + regexp.QuoteMeta(fstabField(args.Target)) + `/\S`
	}
	put, err := putLine(line, content, hint)
	if err != nil || inv.Tail == "" {
		return put, err
	}
	err = json.Unmarshal(put.Inverse, &inv.lineInverse)
	put.Inverse = host.Encode(inv)
	return put, err
}

func peelFstab(g *scrolls.Glyph, inverse json.RawMessage, content []byte) port.PeelResult {
	var inv fstabInverse
	_ = json.Unmarshal(inverse, &inv) // peelLine handles undo data that cannot be decoded
	return peelLine(asLine(FstabArgumentsOf(g.Attrs), "", inv.Tail), inverse, content)
}

func fstabHolds(g *scrolls.Glyph, content []byte) bool {
	args := FstabArgumentsOf(g.Attrs)
	row := FstabRow(content, args.Target, args.IsSwap())
	return row != "" && hasDeclaredFields(row, args)
}

// ReadFstabRow returns the arguments that declare the existing line for target in /etc/fstab.
func ReadFstabRow(content []byte, target string) (scrolls.Attrs, error) {
	swap := false
	row := FstabRow(content, target, false)
	if row == "" {
		row, swap = FstabRow(content, target, true), true
	}
	f := strings.Fields(row)
	if len(f) < 3 {
		return nil, port.Refuse("no line of %s mounts it", host.Fstab)
	}
	a := scrolls.Attrs{"target": target, "type": f[2]}
	if !swap {
		a["source"] = strings.NewReplacer(`\040`, " ", `\011`, "\t", `\043`, "#", `\134`, `\`).Replace(f[0])
	}
	if len(f) > 3 {
		a["options"] = f[3]
	}
	if !hasDeclaredFields(row, FstabArgumentsOf(a)) {
		return nil, port.Refuse("its line in %s cannot be said in a scroll as it is", host.Fstab)
	}
	return a, nil
}
