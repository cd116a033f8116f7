package dpkg

import (
	"path"
	"strings"

	"golem/reconcilers/host"
)

// Sums maps paths to the MD5 sums of the shipped files. A path under /bin, /sbin or /lib* is also listed under /usr.
type Sums map[string]string

// IsSumsFile reports whether a path is a package's list of sums.
func IsSumsFile(at string) bool { return path.Dir(at) == InfoDir && path.Ext(at) == ".md5sums" }

// Add adds the sums in the text of the status file, or of a list in the format of md5sum.
func (s Sums) Add(file, text string) {
	if file == StatusFile {
		for at, origin := range conffilesIn(text) {
			s[at] = origin.MD5
		}
		return
	}
	for line := range strings.SplitSeq(text, "\n") {
		if sum, name, ok := strings.Cut(line, "  "); ok {
			at := path.Join("/", name)
			s[at] = sum
			if mayMoveToUsr(at) {
				s["/usr"+at] = sum
			}
		}
	}
}

func conffilesIn(status string) map[string]Origin {
	o := &Origins{conffiles: map[string]Origin{}}
	for paragraph := range strings.SplitSeq(status, "\n\n") {
		if strings.Contains(paragraph, "\nConffiles:") {
			o.addConffiles(Fields(paragraph))
		}
	}
	return o.conffiles
}

// mayMoveToUsr reports whether a path resolves into /usr on a host with a merged /usr.
func mayMoveToUsr(at string) bool {
	top, _, _ := strings.Cut(strings.TrimPrefix(at, "/"), "/")
	return top == "bin" || top == "sbin" || strings.HasPrefix(top, "lib")
}

// ExcludedPrefixes returns the literal prefixes of the path-exclude patterns in dpkg's configuration.
func ExcludedPrefixes(h *host.Host) ([]string, error) {
	const config = "/etc/dpkg/dpkg.cfg"
	names, err := h.ReadDir(config + ".d")
	if err != nil {
		return nil, err
	}
	files := []string{config}
	for _, name := range names {
		files = append(files, path.Join(config+".d", name))
	}
	var all []string
	for _, file := range files {
		text, _ := readFile(h, file) // dpkg also skips files that it cannot open
		for line := range strings.SplitSeq(text, "\n") {
			if pattern, ok := strings.CutPrefix(line, "path-exclude"); ok {
				pattern = strings.Trim(pattern, "= \t\"'") + "*"
				all = append(all, pattern[:strings.IndexAny(pattern, "*?[")])
			}
		}
	}
	return all, nil
}
