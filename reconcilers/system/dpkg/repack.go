package dpkg

import (
	"archive/tar"
	"bufio"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"golem/reconcilers/host"
)

// A Repack rebuilds a .deb file from an installed package, like dpkg-repack.
type Repack struct {
	h             *host.Host
	control, data []tarEntry
}

// A tarEntry is one path in a package file. Its content is the file at source, or else text.
type tarEntry struct {
	tar.Header
	source, text string
}

// NewRepack collects the files of an installed package. It omits edited conffiles, because dpkg would treat the edits as
// the shipped content. dpkg then keeps those files as obsolete conffiles, with their checksums.
func (p *Package) NewRepack(h *host.Host) (*Repack, error) {
	r := &Repack{h: h}
	var conffiles strings.Builder
	changed := map[string]bool{}
	for _, c := range p.Conffiles {
		if sum, err := MD5(h, RealPath(h, c.Path)); err != nil || sum != c.MD5 {
			changed[c.Path] = true
		} else {
			conffiles.WriteString(c.Path + "\n")
		}
	}
	if err := r.listControl(p, conffiles.String()); err != nil {
		return nil, err
	}
	return r, r.listData(p, changed)
}

func (r *Repack) listControl(p *Package, conffiles string) error {
	control, err := controlOf(r.h, p)
	if err != nil {
		return err
	}
	for _, file := range [][2]string{{"control", control}, {"conffiles", conffiles}} {
		if name, text := file[0], file[1]; text != "" {
			r.control = append(r.control, tarEntry{Header: tar.Header{Name: "./" + name, Mode: 0o644, Size: int64(len(text))}, text: text})
		}
	}
	files, err := InfoFiles(r.h)
	if err != nil {
		return err
	}
	for _, f := range files {
		if !slices.Contains(p.Info(), f.Owner) || f.Kind == "list" || f.Kind == "conffiles" {
			continue
		}
		if r.control, err = r.add(r.control, "/"+f.Kind, f.Path()); err != nil {
			return err
		}
	}
	return nil
}

// controlOf returns a package's paragraph in dpkg's status, without the fields that only an installed package has.
func controlOf(h *host.Host, p *Package) (string, error) {
	status, err := readFile(h, StatusFile)
	var control strings.Builder
	for paragraph := range strings.SplitSeq(status, "\n\n") {
		if !strings.HasPrefix(paragraph, "Package: "+p.Name+"\n") || Fields(paragraph)["Architecture"] != p.Arch {
			continue
		}
		field := ""
		for line := range strings.SplitSeq(strings.TrimSpace(paragraph), "\n") {
			if !strings.HasPrefix(line, " ") {
				field, _, _ = strings.Cut(line, ":")
			}
			if !slices.Contains([]string{"Status", "Conffiles", "Config-Version", "Triggers-Pending", "Triggers-Awaited"}, field) {
				control.WriteString(line + "\n")
			}
		}
	}
	return control.String(), err
}

func (r *Repack) listData(p *Package, changed map[string]bool) error {
	paths, err := p.Info().Paths(r.h)
	if err != nil {
		return err
	}
	diversions, err := ReadDiversions(r.h)
	if err != nil {
		return err
	}
	parents := map[string]bool{}
	for _, at := range paths {
		parents[path.Dir(at)] = true
	}
	for _, at := range paths {
		source := RealPath(r.h, at)
		if i := slices.IndexFunc(diversions, func(d Diversion) bool { return d.Path == at && d.By != p.Name }); i >= 0 {
			source = RealPath(r.h, diversions[i].To)
		} else if parents[at] { // the directory may be a symlink on the host, like /lib
			source = RealDir(r.h, at)
		}
		if changed[at] {
			continue
		}
		if r.data, err = r.add(r.data, path.Clean(at), source); err != nil {
			return err
		}
	}
	return nil
}

// add appends a tar entry with the given name for a file on the host. It skips a missing file or a socket.
func (r *Repack) add(entries []tarEntry, name, source string) ([]tarEntry, error) {
	full := path.Join(r.h.Root, source)
	info, err := os.Lstat(full)
	if host.NoDir(err) || (err == nil && info.Mode()&fs.ModeSocket != 0) {
		return entries, nil
	}
	target := ""
	if err == nil && info.Mode()&fs.ModeSymlink != 0 {
		target, err = os.Readlink(full)
	}
	var header *tar.Header
	if err == nil {
		header, err = tar.FileInfoHeader(info, target)
	}
	if err != nil {
		return nil, host.Wrap(err, "look at", source)
	}
	header.Name = "." + name
	return append(entries, tarEntry{Header: *header, source: source}), nil
}

// Size estimates the size of the .deb file.
func (r *Repack) Size() (size int64) {
	const overhead = 1 << 10 // bytes per entry for the tar header and padding
	for _, e := range slices.Concat(r.control, r.data) {
		size += e.Size + overhead
	}
	return size
}

// Write writes the package file, without compression.
func (r *Repack) Write(f *os.File) error {
	const headerSize = 60
	header := func(name string, size int64) string {
		return fmt.Sprintf("%-16s%-12d%-6d%-6d%-8s%-10d`\n", name, 0, 0, 0, "100644", size)
	}
	if _, err := f.WriteString("!<arch>\n" + header("debian-binary", 4) + "2.0\n"); err != nil {
		return err
	}
	for i, name := range []string{"control.tar", "data.tar"} {
		start, err := f.Seek(headerSize, io.SeekCurrent)
		if err != nil {
			return err
		}
		if err := r.writeTar(f, [][]tarEntry{r.control, r.data}[i]); err != nil {
			return err
		}
		end, err := f.Seek(0, io.SeekCurrent)
		if err != nil {
			return err
		}
		if _, err := f.WriteAt([]byte(header(name, end-start)), start-headerSize); err != nil {
			return err
		}
	}
	return nil
}

func (r *Repack) writeTar(to io.Writer, entries []tarEntry) error {
	buffer := bufio.NewWriterSize(to, 1<<20)
	archive := tar.NewWriter(buffer)
	for _, e := range entries {
		if err := r.writeEntry(archive, e); err != nil {
			return host.Wrap(err, "copy", e.Name[1:])
		}
	}
	return errors.Join(archive.Close(), buffer.Flush())
}

func (r *Repack) writeEntry(archive *tar.Writer, e tarEntry) error {
	// dpkg supports long names only in GNU format, and rejects headers with access or change times.
	e.Format, e.AccessTime, e.ChangeTime = tar.FormatGNU, time.Time{}, time.Time{}
	if err := archive.WriteHeader(&e.Header); err != nil || e.Size == 0 {
		return err
	}
	if e.source == "" {
		_, err := io.WriteString(archive, e.text)
		return err
	}
	f, err := r.h.OpenAt(e.source)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = io.CopyN(archive, f, e.Size)
	return err
}
