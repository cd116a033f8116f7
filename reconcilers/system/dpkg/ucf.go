package dpkg

import (
	"io"
	"strings"

	"golem/reconcilers/host"
)

// ReadUcf returns the files that packages have registered with ucf.
func ReadUcf(h *host.Host, origins *Origins) (map[string]Origin, error) {
	sums, err := readPairs(h, UcfSumsFile)
	if err != nil {
		return nil, err
	}
	owners, err := readPairs(h, UcfOwnersFile)
	all := map[string]Origin{}
	for at, name := range owners {
		if version := origins.State(name).Version; version != "" {
			all[at] = Origin{Package: name, Version: version, MD5: sums[at], Conffile: true}
		}
	}
	return all, err
}

// readPairs reads lines of a word and a path, and returns the words by path.
func readPairs(h *host.Host, file string) (map[string]string, error) {
	f, err := h.OpenAt(file)
	if host.NoDir(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := io.ReadAll(f)
	words := map[string]string{}
	for line := range strings.SplitSeq(string(text), "\n") {
		if at := strings.IndexByte(line, '/'); at > 0 {
			words[line[at:]] = strings.TrimSpace(line[:at])
		}
	}
	return words, host.Wrap(err, "read", file)
}
