package fleet

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"

	"golem/plan"
	"golem/reconcilers/host"
	"golem/scrolls"
)

// The plan file of --on holds an ordinary plan file for each host, which that host has sealed. After planFileLine comes
// a zip archive: the list of hosts in listName, and each one's plan under its place in that list.
const (
	planFileLine = "golem-plan hosts 1\n"
	listName     = "hosts.json"
)

// A PlanFile is an open plan file: one of --on, or an ordinary one, which is then any host's.
type PlanFile struct {
	name  string
	file  *os.File
	hosts []savedHost // nil for an ordinary file
	whole savedHost
}

// A savedHost is one host's part of a plan file.
type savedHost struct {
	Name   string `json:"name"`
	Commit string `json:"commit,omitempty"`
	// Sources are the files on the planning machine that the scroll was made of. Their digest is sealed in the host's plan.
	Sources []scrolls.ExactText `json:"sources,omitempty"`

	plan *io.SectionReader
}

func (h *savedHost) bytes() io.Reader { return io.NewSectionReader(h.plan, 0, h.plan.Size()) }

// OpenPlanFile opens a file for which plan.IsSaved holds.
func OpenPlanFile(name string) (*PlanFile, error) {
	file, err := os.Open(name)
	if err != nil {
		return nil, &plan.FileError{File: name, Why: errors.Unwrap(err).Error()}
	}
	f := &PlanFile{name: name, file: file}
	if err := f.read(); err != nil {
		file.Close()
		return nil, &plan.FileError{File: name, Why: "it is cut short, or was changed since golem wrote it"}
	}
	return f, nil
}

func (f *PlanFile) read() error {
	size, err := f.file.Seek(0, io.SeekEnd)
	if err != nil {
		return err
	}
	first := make([]byte, len(planFileLine))
	if n, _ := f.file.ReadAt(first, 0); string(first[:n]) != planFileLine { // the host tells what is wrong with it
		f.whole.plan = io.NewSectionReader(f.file, 0, size)
		return nil
	}
	archive, err := zip.NewReader(f.file, size)
	if err != nil {
		return err
	}
	list, err := archive.Open(listName)
	if err != nil {
		return err
	}
	text, err := io.ReadAll(io.LimitReader(list, maxFrame)) // to its end, where the checksum is compared
	if err = errors.Join(err, list.Close()); err == nil {
		err = json.Unmarshal(text, &f.hosts)
	}
	if err != nil || len(f.hosts) == 0 || len(f.hosts) != len(archive.File)-1 {
		return errors.Join(zip.ErrFormat, err)
	}
	for i, entry := range archive.File[1:] {
		at, err := entry.DataOffset()
		if err != nil {
			return err
		}
		f.hosts[i].plan = io.NewSectionReader(f.file, at, int64(entry.CompressedSize64))
	}
	return nil
}

// Close closes the file, which was only read.
func (f *PlanFile) Close() { f.file.Close() }

// Hosts returns the names of the hosts that it has plans for, as a value of --on; "" for an ordinary plan file.
func (f *PlanFile) Hosts() string {
	names := make([]string, len(f.hosts))
	for i, h := range f.hosts {
		names[i] = plan.Printable(h.Name)
	}
	return strings.Join(names, ",")
}

// Has reports whether it has a plan for the host of a name.
func (f *PlanFile) Has(name string) bool { return f.of(name) != nil }

func (f *PlanFile) of(name string) *savedHost {
	if f.hosts == nil {
		return &f.whole
	}
	if i := slices.IndexFunc(f.hosts, func(h savedHost) bool { return h.Name == name }); i >= 0 {
		return &f.hosts[i]
	}
	return nil
}

// writePlanFile writes the file whole or not at all. plans has the path of each host's own plan file.
func writePlanFile(name string, hosts []savedHost, plans []string) error {
	list, err := json.Marshal(hosts)
	if err != nil {
		return err
	}
	return host.ReplaceFile(name, ".golem-plan-*", func(file *os.File) error {
		if _, err := file.WriteString(planFileLine); err != nil {
			return err
		}
		archive := zip.NewWriter(file)
		archive.SetOffset(int64(len(planFileLine)))
		if err := addEntry(archive, listName, bytes.NewReader(list)); err != nil {
			return err
		}
		for i, path := range plans {
			src, err := os.Open(path)
			if err != nil {
				return err
			}
			if err := errors.Join(addEntry(archive, strconv.Itoa(i), src), src.Close()); err != nil {
				return err
			}
		}
		return errors.Join(archive.Close(), file.Sync())
	})
}

func addEntry(archive *zip.Writer, name string, src io.Reader) error {
	w, err := archive.CreateHeader(&zip.FileHeader{Name: name, Method: zip.Store})
	if err == nil {
		_, err = io.Copy(w, src)
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", name, err)
	}
	return nil
}
