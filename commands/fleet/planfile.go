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

// A multi-host plan file contains one ordinary plan file per host and scroll, encrypted by that host. It consists of
// planFileHeader and a zip archive. The archive holds the list of hosts in hostListName, and each plan under its host's
// index.
const (
	planFileHeader = "golem-plan hosts 1\n"
	hostListName   = "hosts.json"
)

// A PlanFile is an open saved plan. It holds one plan per host, or a single-host plan that is sent to every host.
type PlanFile struct {
	name       string
	file       *os.File
	hosts      []savedHost // nil for a single-host plan file
	singlePlan savedHost
}

// A savedHost is the part of a plan file for one scroll of one host. A host's parts are in the order of the run.
type savedHost struct {
	Name   string `json:"name"`
	Commit string `json:"commit,omitempty"`
	// Scroll names the plan's scroll, which a host cannot tell while another run has its journal.
	Scroll string `json:"scroll,omitempty"`
	// Sources lists the scroll's files on the machine that made the plan. Their digest is stored in the encrypted plan.
	Sources []scrolls.ExactText `json:"sources,omitempty"`
	// Pins has the commits of git branches that the plan shows.
	Pins host.Pins `json:"pins,omitempty"`
	// WaitsFor names the scrolls that had to run before this one could be planned. If it is set, there is no plan.
	WaitsFor []string `json:"waits_for,omitempty"`
	IsLocal  bool     `json:"local,omitempty"` // the plan was made without --on

	plan *io.SectionReader
}

func (h *savedHost) isWaiting() bool { return h != nil && len(h.WaitsFor) > 0 }

func (h *savedHost) newReader() io.Reader { return io.NewSectionReader(h.plan, 0, h.plan.Size()) }

// OpenPlanFile opens a file that plan.IsSaved accepts.
func OpenPlanFile(name string) (*PlanFile, error) {
	file, err := os.Open(name)
	if err != nil {
		return nil, &plan.FileError{File: name, Why: errors.Unwrap(err).Error()}
	}
	f := &PlanFile{name: name, file: file}
	if err := f.readIndex(); err != nil {
		file.Close()
		return nil, &plan.FileError{File: name, Why: "it is cut short, or was changed since golem wrote it"}
	}
	return f, nil
}

func (f *PlanFile) readIndex() error {
	size, err := f.file.Seek(0, io.SeekEnd)
	if err != nil {
		return err
	}
	first := make([]byte, len(planFileHeader))
	if n, _ := f.file.ReadAt(first, 0); string(first[:n]) != planFileHeader { // an ordinary plan file, which the host validates
		f.singlePlan.plan = io.NewSectionReader(f.file, 0, size)
		return nil
	}
	archive, err := zip.NewReader(f.file, size)
	if err != nil {
		return err
	}
	list, err := archive.Open(hostListName)
	if err != nil {
		return err
	}
	text, err := io.ReadAll(io.LimitReader(list, maxFrameSize)) // read to EOF, so that zip verifies the checksum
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

// Close closes the file. It ignores errors, since the file was only read.
func (f *PlanFile) Close() { f.file.Close() }

// Hosts returns the file's host names as a value for --on, or "" for a single-host plan file, which lists none.
func (f *PlanFile) Hosts() string {
	names := convertEach(f.hosts, func(h savedHost) string { return plan.Printable(h.Name) })
	return strings.Join(slices.Compact(names), ",")
}

// Has reports whether the file has a plan for the named host. It is always true for an ordinary, single-host file.
func (f *PlanFile) Has(name string) bool { return len(f.plansFor(name)) > 0 }

func (f *PlanFile) plansFor(name string) (all []*savedHost) {
	if f.hosts == nil {
		return []*savedHost{&f.singlePlan}
	}
	for i, h := range f.hosts {
		if h.Name == name {
			all = append(all, &f.hosts[i])
		}
	}
	return all
}

// writePlanFile atomically writes a multi-host plan file. plans holds the path of each host's own plan file.
func writePlanFile(name string, hosts []savedHost, plans []string) error {
	list, err := json.Marshal(hosts)
	if err != nil {
		return err
	}
	return host.ReplaceFile(name, ".golem-plan-*", func(file *os.File) error {
		if _, err := file.WriteString(planFileHeader); err != nil {
			return err
		}
		if err := host.GiveToSudoCaller(file); err != nil {
			return err
		}
		archive := zip.NewWriter(file)
		archive.SetOffset(int64(len(planFileHeader)))
		if err := addZipEntry(archive, hostListName, bytes.NewReader(list)); err != nil {
			return err
		}
		for i, path := range plans {
			if hosts[i].isWaiting() {
				path = os.DevNull
			}
			src, err := os.Open(path)
			if err != nil {
				return err
			}
			if err := errors.Join(addZipEntry(archive, strconv.Itoa(i), src), src.Close()); err != nil {
				return err
			}
		}
		return errors.Join(archive.Close(), file.Sync())
	})
}

func addZipEntry(archive *zip.Writer, name string, src io.Reader) error {
	w, err := archive.CreateHeader(&zip.FileHeader{Name: name, Method: zip.Store})
	if err == nil {
		_, err = io.Copy(w, src)
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", name, err)
	}
	return nil
}
