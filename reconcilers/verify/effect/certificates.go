package effect

import (
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/rootfs"
	"golem/reconcilers/system/servers"
)

// A certificate's location says nothing about its readers. They are the readers of the settings that name it.

// isCertificate reports whether a file's name is that of a server's certificate or key. The host's authorities do not count.
func isCertificate(file string) bool {
	switch path.Ext(file) {
	case ".pem", ".crt", ".cer", ".cert", ".key", ".ca-bundle", ".p12", ".pfx":
		return subsystemOf(file) == nil && path.Base(file) != "ca-certificates.crt"
	case ".cnf", ".conf", ".ini":
		return false
	}
	return host.Beneath(file, "/etc/ssl") || host.Beneath(file, "/etc/letsencrypt/live")
}

// A mention is a path that a line of a file in /etc has.
type mention struct{ path, in string }

// readersOfChange is readersOf, plus the services whose settings name a certificate that golem writes.
func (x *readerIndex) readersOfChange(c change) []reader {
	all := x.readersOf(c.path)
	if !c.isWritten || !isCertificate(c.path) {
		return all
	}
	for _, settings := range x.filesThatName(c.path) {
		for _, r := range x.readersOf(settings) {
			all = slices.DeleteFunc(all, func(other reader) bool { return other.ID == r.ID && !other.isCertain })
			isKnown := slices.ContainsFunc(all, func(other reader) bool { return other.ID == r.ID })
			if !isKnown && !servers.OfUnit(r.ID).ReadsCertificatesPerClient {
				r.isGuess = false // every server that names the certificate needs its own reload
				all = append(all, r)
			}
		}
	}
	return all
}

// filesThatName returns the files in /etc that name a certificate, also by a link. A snippet counts only if it is included.
func (x *readerIndex) filesThatName(certificate string) (files []string) {
	if x.mentions == nil {
		x.mentions = []mention{}
		x.findMentions()
	}
	for _, m := range x.mentions {
		if m.path == certificate || m.path == path.Dir(certificate)+"/" {
			files = appendNew(files, m.in)
		}
	}
	return slices.DeleteFunc(files, func(file string) bool { return path.Base(path.Dir(file)) == "snippets" && !x.isIncluded(file) })
}

// settingsIn calls visit with each file below a directory that a running service may read as its settings.
func (x *readerIndex) settingsIn(dir string, visit func(file, text string)) {
	root := rootfs.Root(x.host.Root)
	for _, entry := range root.List(dir) {
		file := dir + "/" + entry.Name()
		switch {
		case file == "/etc/.git", file == "/etc/alternatives", file == "/etc/ssl": // large, and without settings of a server
		case entry.IsDir():
			x.settingsIn(file, visit)
		case !isCertificate(file) && x.mayBeSettings(file):
			visit(file, root.Head(file, maxFileBytes))
		}
	}
}

func (x *readerIndex) findMentions() {
	root := rootfs.Root(x.host.Root)
	x.settingsIn("/etc", func(file, text string) {
		if strings.Contains(text, "\x00") {
			return
		}
		for _, named := range certificatesIn(text, topOf(file)) {
			x.mentions = append(x.mentions, mention{named, file})
			if !strings.HasSuffix(named, "/") {
				x.mentions = append(x.mentions, mention{root.Real(named), file})
			}
		}
	})
}

func (x *readerIndex) isIncluded(file string) (isIncluded bool) {
	dir := path.Base(path.Dir(file))
	x.settingsIn(topOf(file), func(_, text string) {
		for line := range strings.Lines(text) {
			line, _, _ = strings.Cut(line, "#")
			isIncluded = isIncluded || strings.Contains(line, dir+"/"+path.Base(file)) || strings.Contains(line, dir+"/*")
		}
	})
	return isIncluded
}

// certificatesIn returns the certificates and keys that a configuration names. A relative path begins at base, or at
// HAProxy's crt-base. HAProxy's crt may be a directory, so its path is returned once more with a trailing slash.
func certificatesIn(text, base string) (paths []string) {
	isSeparator := func(r rune) bool { return strings.ContainsRune(" \t\r\n\"'=,;<:", r) }
	for line := range strings.Lines(text) {
		line, _, _ = strings.Cut(line, "#")
		if !strings.ContainsAny(line, "./") {
			continue
		}
		previous := ""
		for word := range strings.FieldsFuncSeq(line, isSeparator) {
			file := path.Clean(word)
			if !path.IsAbs(file) {
				file = path.Join(base, file)
			}
			switch {
			case previous == "crt-base":
				base = file
			case previous == "crt":
				paths = append(paths, file, file+"/")
			case isCertificate(file):
				paths = append(paths, file)
			}
			previous = word
		}
	}
	return paths
}
