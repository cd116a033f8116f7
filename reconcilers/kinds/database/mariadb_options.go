package database

import (
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"

	"golem/internal/lists"
	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/reconcilers/port/triggers"
	"golem/scrolls"
)

// This file reads MariaDB's option files, to tell whether the server offers TLS after a restart.

const (
	mainOptionFile = "/etc/mysql/mariadb.cnf"
	// automaticTLSSince is the first version that makes its own certificate.
	automaticTLSSince = 110400
)

// optionDirs are the directories that Debian's mainOptionFile includes, in that order.
var optionDirs = []string{"/etc/mysql/conf.d", "/etc/mysql/mariadb.conf.d"}

func isOptionFileIn(dir, file string) bool { return path.Dir(file) == dir && path.Ext(file) == ".cnf" }

// plannedOptionFiles returns the new state of each file whose planned change restarts MariaDB.
func plannedOptionFiles(w *port.World) map[string]host.Node {
	service := w.InForce(scrolls.MakeKey("service", "mariadb.service"))
	if service == nil {
		return nil
	}
	restart := triggers.Of(port.Trigger{Action: "restart", On: port.Strings(service.Attrs, "restart_on")}, service)
	files := map[string]host.Node{}
	for _, t := range w.Earlier {
		if t.Replacement != nil && slices.ContainsFunc(t.Changes, func(c port.Change) bool { return restart.CoversFile(c.Key, t.Resource) }) {
			files[t.Resource] = t.Replacement.To
		}
	}
	return files
}

// readOptions joins the option files in the server's order. A planned file replaces the one on the host.
func readOptions(w *port.World, planned map[string]host.Node) (string, error) {
	files := []string{mainOptionFile}
	for _, dir := range optionDirs {
		candidates := slices.Collect(maps.Keys(planned))
		if w.DirExists(dir) {
			names, err := w.Host.ReadDir(dir)
			if err != nil {
				return "", err
			}
			for _, name := range names {
				candidates = append(candidates, path.Join(dir, name))
			}
		}
		files = append(files, slices.DeleteFunc(lists.Union(candidates), func(file string) bool { return !isOptionFileIn(dir, file) })...)
	}
	var all strings.Builder
	for _, file := range files {
		n, isPlanned := planned[file]
		switch hasContent := n.Src != nil || n.Data != nil || n.Local+n.Blob != ""; {
		case hasContent:
			if err := copyContent(&all, n, w.Blobs); err != nil {
				return "", host.Wrap(err, "read", file)
			}
		case !isPlanned || n.Size > 0: // a change of the mode keeps the content
			text, err := port.ReadFile(w.Host, file)
			if err != nil {
				return "", err
			}
			all.WriteString(text)
		}
		all.WriteByte('\n')
	}
	return all.String(), nil
}

func copyContent(to io.Writer, n host.Node, blobs host.Blobs) error {
	from, err := replace.Open(n, blobs)
	if err != nil {
		return err
	}
	defer from.Close()
	_, err = io.Copy(to, from)
	return err
}

// enablesTLS reports whether a server of some version offers TLS if it starts with these options.
func enablesTLS(options string, version int) bool {
	groups := []string{"[server]", "[client-server]"}
	for _, name := range []string{"mysqld", "mariadb", "mariadbd"} {
		groups = append(groups, "["+name+"]", fmt.Sprintf("[%s-%d.%d]", name, version/10000, version/100%100))
	}
	var isForServer, hasCertificate, isOff bool
	for line := range strings.Lines(strings.ToLower(options)) {
		line, _, _ = strings.Cut(line, "#")
		name, value, _ := strings.Cut(line, "=")
		name, value = strings.TrimSpace(name), strings.Trim(value, " \t\r\n\"'")
		if strings.HasPrefix(name, "[") {
			isForServer = slices.Contains(groups, name)
		}
		if !isForServer {
			continue
		}
		isFalse := slices.Contains([]string{"0", "off", "false"}, value)
		switch strings.TrimPrefix(strings.ReplaceAll(name, "-", "_"), "loose_") {
		case "ssl_cert":
			hasCertificate, isOff = value != "", false
		case "ssl_key", "ssl_ca", "ssl_cipher": // each implies ssl
			isOff = false
		case "ssl":
			isOff = isFalse
		case "skip_ssl", "disable_ssl":
			isOff = !isFalse
		}
	}
	return !isOff && (hasCertificate || version >= automaticTLSSince)
}
