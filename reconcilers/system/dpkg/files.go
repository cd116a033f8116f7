package dpkg

import (
	"errors"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// The files of dpkg's database.
const (
	Dir              = "/var/lib/dpkg"
	StatusFile       = Dir + "/status"
	AvailableFile    = Dir + "/available"
	DiversionsFile   = Dir + "/diversions"
	StatOverrideFile = Dir + "/statoverride"
	// MarksFile is apt's list of the packages that it installed only as dependencies.
	MarksFile = "/var/lib/apt/extended_states"
	// UcfSumsFile has the sum of each file that ucf treats like a conffile, and UcfOwnersFile its package.
	UcfSumsFile   = "/var/lib/ucf/hashfile"
	UcfOwnersFile = "/var/lib/ucf/registry"

	AlternativesDir = Dir + "/alternatives"
	InfoDir         = Dir + "/info"
	UpdatesDir      = Dir + "/updates"
	TriggersDir     = Dir + "/triggers"

	archFile = Dir + "/arch"
)

// readFile returns the content of a file; "" if it does not exist.
func readFile(h *host.Host, name string) (string, error) {
	f, err := h.OpenAt(name)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ENOTDIR) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	defer f.Close()
	text, err := io.ReadAll(f)
	return string(text), host.Wrap(err, "read", name)
}

// ListsPackages reports whether dpkg's status file has any entry.
func ListsPackages(h *host.Host) bool {
	text, err := readFile(h, StatusFile)
	return err == nil && text != ""
}

// HasUpdates reports whether dpkg was killed before it had written its work to its status file.
func HasUpdates(h *host.Host) bool {
	names, err := h.ReadDir(UpdatesDir)
	return err == nil && slices.ContainsFunc(names, func(name string) bool { return strings.Trim(name, "0123456789") == "" })
}

// ForeignArchitectures lists the architectures that dpkg accepts besides the host's own.
func ForeignArchitectures(h *host.Host) ([]string, error) {
	text, err := readFile(h, archFile)
	all := strings.Fields(text)
	if len(all) > 0 {
		all = all[1:] // the first is the host's own
	}
	return all, err
}

// A Diversion (dpkg-divert) makes dpkg unpack the file Path at the location To. By names the one package that is exempt.
type Diversion struct{ Path, To, By string }

// IsLocal reports whether the administrator made the diversion, and not a package.
func (d Diversion) IsLocal() bool { return d.By == ":" }

// ReadDiversions returns all diversions, in dpkg's order.
func ReadDiversions(h *host.Host) ([]Diversion, error) {
	text, err := readFile(h, DiversionsFile)
	var all []Diversion
	for lines := strings.Split(text, "\n"); len(lines) >= 3; lines = lines[3:] {
		all = append(all, Diversion{Path: lines[0], To: lines[1], By: lines[2]})
	}
	return all, err
}

// StatOverrides returns the list of dpkg-statoverride, with a line "user group mode path" for each path.
func StatOverrides(h *host.Host) (string, error) { return port.ReadFile(h, StatOverrideFile) }

// OverriddenPaths returns the paths that have a stat override, and both ends of each diversion.
func OverriddenPaths(h *host.Host) (map[string]bool, error) {
	overrides, err := readFile(h, StatOverrideFile)
	if err != nil {
		return nil, err
	}
	all := map[string]bool{}
	for line := range strings.SplitSeq(overrides, "\n") {
		if at := strings.IndexByte(line, '/'); at >= 0 {
			all[line[at:]] = true
		}
	}
	diversions, err := ReadDiversions(h)
	for _, d := range diversions {
		all[d.Path], all[d.To] = true, true
	}
	return all, err
}

// An Alternative is a group of links that update-alternatives keeps.
type Alternative struct {
	Name   string
	Manual bool // the administrator selected the target
	// Links are real paths. Choices are the files that the first link can point to.
	Links, Choices []string
}

// ReadAlternatives returns all groups, sorted by name.
func ReadAlternatives(h *host.Host) ([]Alternative, error) {
	names, err := h.ReadDir(AlternativesDir)
	if err != nil {
		return nil, err
	}
	var all []Alternative
	for _, name := range slices.Sorted(slices.Values(names)) {
		text, err := readFile(h, path.Join(AlternativesDir, name))
		if err != nil {
			return nil, err
		}
		// The header has the mode and the main link, then a name and a path for each slave link. After an empty line,
		// each choice has its file, its priority and a line for each slave link.
		head, rest, _ := strings.Cut(text, "\n\n")
		a := Alternative{Name: name, Manual: strings.HasPrefix(head, "manual\n")}
		for pair := range slices.Chunk(strings.Split(head, "\n"), 2) {
			a.Links = append(a.Links, RealPath(h, pair[len(pair)-1]))
		}
		for choice := range slices.Chunk(strings.Split(rest, "\n"), len(a.Links)+1) {
			if path.IsAbs(choice[0]) {
				a.Choices = append(a.Choices, choice[0])
			}
		}
		all = append(all, a)
	}
	return all, nil
}

// Installations parses the file of a group of alternatives. It returns, for each choice, the arguments with which
// update-alternatives installs it.
func Installations(name, text string) map[string][]string {
	head, rest, _ := strings.Cut(text, "\n\n")
	links := strings.Split(head, "\n") // the mode, the main link, then a name and a path for each slave link
	others, all := len(links)/2-1, map[string][]string{}
	if others < 0 {
		return all
	}
	for choice := range slices.Chunk(strings.Split(rest, "\n"), others+2) {
		if len(choice) < others+2 || !path.IsAbs(choice[0]) {
			continue
		}
		args := []string{"--install", links[1], name, choice[0], choice[1]}
		for i, file := range choice[2:] {
			if file != "" {
				args = append(args, "--slave", links[3+2*i], links[2+2*i], file)
			}
		}
		all[choice[0]] = args
	}
	return all
}

// FileTriggers lists the paths on which packages have registered dpkg file triggers.
func FileTriggers(h *host.Host) (all []string, err error) {
	text, err := readFile(h, TriggersDir+"/File")
	for line := range strings.Lines(text) {
		at, _, _ := strings.Cut(line, " ")
		all = append(all, at)
	}
	return all, err
}
