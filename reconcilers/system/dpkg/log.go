package dpkg

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"path"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host"
)

// LogFile is dpkg's log.
const LogFile = "/var/log/dpkg.log"

// rotated matches the suffix that logrotate(8) adds to a log's name.
var rotated = pattern.Of(`^(\.[0-9]+(\.gz)?)?$`)

// ReadLog passes each line of a dpkg or apt log, and of its rotated files, to the callback. It continues after an
// unreadable file, and returns all errors.
func ReadLog(h *host.Host, log string, take func(file, line string)) error {
	names, err := h.ReadDir(path.Dir(log))
	slices.Sort(names)
	for _, name := range names {
		if rest, ok := strings.CutPrefix(name, path.Base(log)); ok && rotated().MatchString(rest) {
			err = errors.Join(err, readLogFile(h, path.Join(path.Dir(log), name), take))
		}
	}
	return err
}

func readLogFile(h *host.Host, file string, take func(file, line string)) error {
	f, err := h.OpenAt(file)
	if err != nil {
		return err
	}
	defer f.Close()
	var r io.Reader = f
	if strings.HasSuffix(file, ".gz") {
		if r, err = gzip.NewReader(f); err != nil {
			return host.Wrap(err, "read", file)
		}
	}
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, 4<<20) // apt's history has all packages of a run in one line
	for lines.Scan() {
		take(file, string(bytes.ToValidUTF8(lines.Bytes(), []byte("?"))))
	}
	return host.Wrap(lines.Err(), "read", file)
}

// LoggedRemovals returns the name and version of each package that dpkg's logs show as removed or purged. Some may have
// been reinstalled. On error, it still returns the entries that it could read.
func LoggedRemovals(h *host.Host) (map[string]string, error) {
	versions := map[string]string{}
	err := ReadLog(h, LogFile, func(_, line string) {
		const verb, resource, version = 2, 3, 4 // field indexes in a log line; 0 and 1 are the date and time
		words := strings.Fields(line)
		if len(words) > version && (words[verb] == "remove" || words[verb] == "purge") {
			name, _, _ := strings.Cut(words[resource], ":")
			versions[name] = words[version]
		}
	})
	return versions, err
}
