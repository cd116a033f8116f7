package sshd

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// WithFiles returns the server as it would be with new texts in some files. An empty text stands for a removed file. The
// server reads copies of its files, which WithFiles writes to the empty directory dir.
func (s *Server) WithFiles(texts map[string]string, dir string) (*Server, error) {
	c := configCopier{server: s, texts: texts, dir: dir}
	main, err := c.copy(ConfigFile, 0)
	if err != nil {
		return nil, fmt.Errorf("copy sshd's configuration: %w", err)
	}
	planned := &Server{host: s.host, root: s.root, answers: map[string]settingsOrError{}}
	planned.candidate, planned.lines = fmt.Appendf(nil, "Include \"%s\"\n", main), readLines(s.root, Line{File: main}, 0)
	return planned, nil
}

// A configCopier copies each of sshd's files separately, because a Match block ends with its file.
type configCopier struct {
	server *Server
	texts  map[string]string
	dir    string
	count  int
}

// copy copies a file and the files that it includes, and returns the path of the copy.
func (c *configCopier) copy(file string, depth int) (string, error) {
	if depth > maxIncludeDepth {
		return "", errors.New("its files include each other")
	}
	text, isPlanned := c.texts[c.server.root.Real(file)]
	if !isPlanned {
		text = c.server.root.Read(file)
	}
	var copied strings.Builder
	for line := range strings.Lines(text) {
		keyword, patterns := splitLine(line)
		if keyword != "include" {
			copied.WriteString(line)
			continue
		}
		for _, included := range c.filesOf(patterns) {
			at, err := c.copy(included, depth+1)
			if err != nil {
				return "", err
			}
			fmt.Fprintf(&copied, "Include \"%s\"\n", at)
		}
	}
	c.count++
	at := filepath.Join(c.dir, strconv.Itoa(c.count))
	return at, os.WriteFile(at, []byte(copied.String()), 0o600)
}

// filesOf returns the present and the planned files of an Include line's patterns.
func (c *configCopier) filesOf(patterns []string) (all []string) {
	for _, pattern := range patterns {
		planned := slices.DeleteFunc(slices.Collect(maps.Keys(c.texts)), func(file string) bool {
			isMatch, _ := path.Match(absolute(configDir, pattern), file) // a bad pattern matches nothing
			return !isMatch || strings.HasPrefix(path.Base(file), ".")
		})
		all = append(all, slices.Compact(slices.Sorted(slices.Values(append(planned, glob(c.server.root, pattern)...))))...)
	}
	return all
}

// Listens reports whether sshd listens on the address and port at which a client has reached it.
func (s Settings) Listens(to Client) bool {
	reached, err := netip.ParseAddr(to.ServerAddress)
	return err == nil && slices.ContainsFunc(s["listenaddress"], func(word string) bool {
		at, err := netip.ParseAddrPort(word)
		if err != nil || strconv.Itoa(int(at.Port())) != to.ServerPort {
			return false
		}
		return at.Addr() == reached || (at.Addr().IsUnspecified() && at.Addr().Is4() == reached.Is4())
	})
}
