package configtest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/user"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/rootfs"
	"golem/reconcilers/internal/unitfiles"
)

// timeout limits one test.
const timeout = 10 * time.Second

// A Test is the test of one installed program, or of one of its instances.
type Test struct {
	Check string // like "config:nginx"
	Unit  string // the server; "" for none

	row                     *row
	command, reads, creates []string
}

// ID tells a test from the others of its Check.
func (t Test) ID() string { return t.command[0] + " " + t.Unit + t.row.part }

// A memory is what this package knows of a host for as long as golem runs.
type memory struct {
	ignored []string
	hung    sync.Map // the error of each test that ran out of time, by its command
}

func memoryOf(h *host.Host) *memory {
	return host.Remember(&h.Cache, "configuration tests", func() *memory { return &memory{} })
}

// Ignore has Installed leave out the tests that match one of some patterns.
func Ignore(h *host.Host, patterns []string) { memoryOf(h).ignored = patterns }

// Matches reports whether a check's name matches one of some patterns. A unit's name without a suffix means a service.
func Matches(patterns []string, check string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		is, _ := path.Match(pattern, check) // a bad pattern matches only itself
		isService, _ := path.Match(pattern+".service", check)
		return is || isService || pattern == check
	})
}

// Mistyped returns a sentence for each pattern for configuration tests that matches none.
func Mistyped(patterns []string) (sentences []string) {
	var names []string
	for _, r := range table {
		names = append(names, r.name)
	}
	for _, pattern := range patterns {
		program, isForTests := strings.CutPrefix(pattern, "config:")
		if isForTests && !slices.ContainsFunc(names, func(name string) bool { return Matches([]string{program}, name) }) {
			known := strings.Join(slices.Compact(slices.Clone(names)), ", ")
			sentences = append(sentences, fmt.Sprintf("%q in ignore_checks matches no test; there are tests for %s.", pattern, known))
		}
	}
	return sentences
}

// Installed returns the tests of the programs that a host has.
func Installed(h *host.Host) (all []Test) {
	root := rootfs.Root(h.Root)
	for i := range table {
		r := &table[i]
		if Matches(memoryOf(h).ignored, "config:"+r.name) {
			continue
		}
		for _, match := range root.Glob(cmp.Or(r.each, "/")) {
			var stars []string
			for at, name := range strings.Split(r.each, "/") {
				if name == "*" {
					stars = append(stars, fmt.Sprint("$", len(stars)/2+1), strings.Split(match, "/")[at])
				}
			}
			fill := strings.NewReplacer(stars...).Replace
			t := Test{
				Check: "config:" + r.name, Unit: fill(r.unit), row: r,
				command: strings.Fields(fill(r.command)), reads: strings.Fields(fill(r.reads)), creates: strings.Fields(fill(r.creates)),
			}
			if !root.Lacks(t.command[0]) {
				all = append(all, t)
			}
		}
	}
	return all
}

// Run runs the test. fault is "" if the program accepts its configuration. An error says why the test gave no answer.
func (t Test) Run(ctx context.Context, h *host.Host) (fault string, err error) {
	if h.UID != 0 {
		return "", errors.New("that takes root")
	}
	root, hung, key := rootfs.Root(h.Root), &memoryOf(h).hung, host.CommandText(t.command)
	if err, did := hung.Load(key); did {
		return "", err.(error)
	}
	c, err := t.asItsUnit(root)
	if err != nil {
		return "", err
	}
	cleanUp, began := t.noteCreations(root), time.Now()
	out, err := h.Do(ctx, c)
	if err := cleanUp(); err != nil {
		return "", fmt.Errorf("clean up after %s: %w", key, err)
	}
	if err != nil && time.Since(began) >= timeout {
		err = fmt.Errorf("%s was still running after %s", key, timeout)
		hung.Store(key, err)
		return "", err
	}
	if err != nil && !errors.As(err, new(*host.CommandError)) {
		return "", err
	}
	said := cmp.Or(strings.TrimSpace(string(out.Stderr)), string(out.Stdout))
	switch {
	case t.row.judge != nil && (err == nil || t.row.anyExit):
		return t.causeIn(h, t.row.judge(root, out)), nil
	case err == nil || saysAny(said, t.row.harmless):
		return "", nil
	case saysAny(said, t.row.unable):
		return "", errors.New(t.causeIn(h, said))
	}
	return cmp.Or(t.causeIn(h, said), t.causeIn(h, err.Error())), nil
}

// asItsUnit returns the test's command, with the configuration and the variables that the server's unit gives the server.
func (t Test) asItsUnit(root rootfs.Root) (c host.Command, err error) {
	c = host.Command{Dir: "/", Stdin: []byte(t.row.stdin), Timeout: timeout, ClipOutput: true, DefaultUmask: true}
	c.Unset = []string{"PGHOST", "PGHOSTADDR", "PGPORT", "PGSERVICE", "PGUSER"} // they would lead psql to another server
	var server, chosen []string
	if t.Unit != "" {
		files := unitfiles.Read(root)
		server, c.Env = files.Command(files.Unit(t.Unit))
	}
	options := strings.Fields(t.row.options)
	if len(options) > 0 && len(server) > 0 && path.Base(server[0]) != path.Base(t.command[0]) {
		return c, fmt.Errorf("%s runs another program than %s", t.Unit, t.command[0])
	}
	for i := 1; i+1 < len(server); i++ {
		if slices.Contains(options, server[i]) {
			chosen = append(chosen, server[i], server[i+1])
		}
	}
	if chosen == nil {
		chosen = strings.Fields(t.row.fallback)
	}
	c.Argv, c.Secret = slices.Concat(t.command, chosen), len(chosen) > 0
	if len(options) > 0 && len(server) > 0 {
		c.Argv[0] = server[0] // perhaps a build of the operator's
	}
	if t.row.user != "" {
		c.As, err = credentialsOf(t.row.user)
	}
	return c, err
}

func credentialsOf(name string) (*host.Credentials, error) {
	u, err := user.Lookup(name)
	if err != nil {
		return nil, err
	}
	groups, err := u.GroupIds()
	var ids []int
	for _, text := range append([]string{u.Uid, u.Gid}, groups...) {
		id, bad := strconv.Atoi(text)
		ids, err = append(ids, id), errors.Join(err, bad)
	}
	return &host.Credentials{UID: ids[0], GID: ids[1], Groups: ids[2:]}, err
}
