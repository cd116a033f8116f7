// Package libdnf talks to dnf 4 through its Python API, which tells and does what dnf's command line cannot (docs/design/dnf.md).
//
// driver.py, downloads.py and keys.py run on the host as one script, with dnf's own interpreter.
// protocol.go has its requests and replies, and failure.go its errors.
package libdnf

import (
	"context"
	_ "embed" // for the driver
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/confine"
)

var (
	//go:embed driver.py
	driverPart string
	//go:embed downloads.py
	downloadsPart string
	//go:embed keys.py
	keysPart string
)

// scriptStart returns the driver's input up to the request.
func scriptStart() string { return driverPart + downloadsPart + keysPart + "\nmain(" }

// Program is dnf's command. The driver needs only its first line.
const Program = "/usr/bin/dnf"

// lockPatience is the longest wait for another dnf.
const lockPatience = 30 * time.Second

// The reasons why a host cannot be served.
var (
	ErrNoDnf = errors.New("there is no dnf here")
	ErrDnf5  = errors.New("this host has dnf5, and golem works only with dnf 4")
)

// Interpreter returns the Python that has dnf's API. It starts no program.
func Interpreter(w *port.World) (string, error) {
	at, err := w.Resolve(Program, true)
	if err != nil {
		return "", ErrNoDnf
	}
	if n, err := w.Lstat(at.Real); err != nil || n.Type != host.File {
		return "", ErrNoDnf
	}
	text := port.ReadOrEmpty(w.Host, at.Real)
	first, _, _ := strings.Cut(text, "\n")
	words := strings.Fields(strings.TrimPrefix(first, "#!"))
	switch {
	case path.Base(at.Real) == "dnf5" || !strings.HasPrefix(first, "#!") || strings.Contains(text, "dnf5"):
		return "", ErrDnf5
	case len(words) > 0 && strings.Contains(path.Base(words[0]), "python"):
		return words[0], nil
	}
	return "/usr/bin/python3", nil // somebody has wrapped dnf in a shell script
}

// RequestOf returns the request of a command that Call has made, for a simulated host.
func RequestOf(c host.Command) (r Request, ok bool) {
	quoted, isDriver := strings.CutPrefix(string(c.Stdin), scriptStart())
	var text string
	if !isDriver || json.Unmarshal([]byte(strings.TrimSuffix(quoted, ")\n")), &text) != nil {
		return r, false
	}
	return r, json.Unmarshal([]byte(text), &r) == nil
}

// Call runs the driver. If the driver reports a failure, the error is a *Failure, and the Reply has the fields that were known by then.
// doing is the text for the progress display.
func Call(ctx context.Context, w *port.World, r Request, doing string) (reply Reply, err error) {
	python, err := Interpreter(w)
	if err != nil {
		return reply, err
	}
	cleanUp, err := offerKeptFiles(w, &r)
	defer func() { err = errors.Join(err, cleanUp()) }()
	if err != nil {
		return reply, err
	}
	if !r.SkipsWait {
		r.Patience = min(lockPatience, w.Timeout/2).Seconds()
	}
	// A JSON string is also a string of Python. If golem dies while it writes the input, the call at its end is missing.
	input := scriptStart() + string(host.Encode(string(host.Encode(r)))) + ")\n"
	c := host.Command{
		Argv: []string{python, "-I", "-"}, Stdin: []byte(input), Dir: "/", Timeout: w.Timeout, Description: doing,
		Changes: r.Verb == Run, DefaultUmask: true, Env: []string{"LC_ALL=C.UTF-8"},
	}
	w.Host.Trace.Lose(errors.New("dnf's answer depends on its repositories"))
	run := func(c host.Command) (host.Output, error) { return w.Host.Do(ctx, c) }
	var out host.Output
	if c.Changes {
		out, err = confine.Run(w.Host, c, run)
	} else {
		out, err = run(c)
	}
	if err == nil {
		err = json.Unmarshal(out.Stdout, &reply)
	}
	if err != nil {
		return reply, fmt.Errorf("call dnf: %w", err)
	}
	if reply.Failure != nil {
		reply.Failure.Dead, reply.Failure.Output = reply.Dead, reply.Output
		return reply, reply.Failure
	}
	return reply, nil
}

// offerKeptFiles copies the request's package files from the journal to a directory, which cleanUp removes.
func offerKeptFiles(w *port.World, r *Request) (cleanUp func() error, err error) {
	kept := slices.DeleteFunc(slices.Concat(r.Add, r.Returning, r.Kept), func(p Package) bool { return p.Blob == "" })
	if len(kept) == 0 {
		return func() error { return nil }, nil
	}
	dir, err := w.Host.ScratchDir("rpms")
	if err != nil {
		return func() error { return nil }, err
	}
	for _, p := range kept {
		if file := filepath.Join(dir, p.NEVRA()+".rpm"); err == nil && !slices.Contains(r.Offered, file) {
			r.Offered = append(r.Offered, file)
			err = host.Wrap(copyBlob(w, p.Blob, file), "read the journal's copy of", p.NEVRA())
		}
	}
	return func() error { return os.RemoveAll(dir) }, err
}

func copyBlob(w *port.World, hash, file string) error {
	from, _, err := w.Blobs.OpenBlob(hash)
	if err != nil {
		return err
	}
	defer from.Close()
	to, err := os.Create(file)
	if err != nil {
		return err
	}
	_, err = io.Copy(to, from)
	return errors.Join(err, to.Close())
}
