package container

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os/exec"
	"slices"
	"strings"
	"sync"

	"golem/reconcilers/kit/programs"
	"golem/reconcilers/port"
	"golem/reconcilers/system/engines"
	"golem/scrolls"
)

// The labels that golem sets on the containers and networks that it creates.
const (
	labelPrefix = "golem."
	LabelKey    = labelPrefix + "key"  // the glyph's key
	labelCID    = labelPrefix + "cid"  // the glyph's content id at the time of creation
	LabelMake   = labelPrefix + "make" // the mark: a random value that identifies this very container or network
	// labelImage holds the id of the container's image. An image cannot contain its own id, so a correct value proves
	// that golem set the labels, and that the container did not inherit them from its image.
	labelImage = labelPrefix + "image"
)

// labelArgs returns the --label flags for a container or network that golem creates.
func labelArgs(g *scrolls.Glyph, cid scrolls.ContentID, mark string) []string {
	return []string{"--label=" + LabelKey + "=" + string(g.Key), "--label=" + labelCID + "=" + string(cid), "--label=" + LabelMake + "=" + mark}
}

// pairs formats each entry of a map as flag + "KEY=VALUE", sorted by key.
func pairs(flag string, values map[string]any) []string {
	var args []string
	for _, name := range slices.Sorted(maps.Keys(values)) {
		args = append(args, fmt.Sprintf("%s%s=%v", flag, name, values[name]))
	}
	return args
}

// Engines are the names of the engines, the preferred one first.
var Engines = []string{"podman", "docker"}

// An engine runs podman or docker, which accept the same commands.
type engine struct {
	w    *port.World
	name string
}

func (e engine) program() engines.Engine {
	return engines.Engine{Host: e.w.Host, Name: e.name, Timeout: e.w.Timeout}
}

// splitResource splits a resource name like "podman:web" into the engine and the name within that engine.
func splitResource(w *port.World, resource string) (engine, string) {
	name, thing, _ := strings.Cut(resource, ":")
	return engine{w, name}, thing
}

// enginePackages are the Debian packages that provide each engine.
var enginePackages = map[string][]string{
	"podman": {"podman"},
	"docker": {"docker.io", "docker-ce", "moby-engine", "podman-docker"},
}

// A NoEngineError reports that podman or docker is not installed.
type NoEngineError struct{ engine string }

func (e *NoEngineError) Error() string {
	return fmt.Sprintf("ask %s: it is not installed on this host", e.engine)
}

// Hint explains how to install the engine.
func (e *NoEngineError) Hint() string {
	return fmt.Sprintf("install it, or declare apt %q before it", enginePackages[e.engine][0])
}

// willBeInstalled reports, during planning, whether the scroll declares a package that provides the engine. During an
// apply it returns false, because the engine must really exist by then.
func (e engine) willBeInstalled() bool {
	return !e.w.Applying && slices.ContainsFunc(enginePackages[e.name], func(name string) bool {
		return port.IsPackageDeclared(e.w, name)
	})
}

// isEmpty reports whether err means that the engine is missing, but this run may install it. The plan then assumes
// an engine without containers, networks or images, and require decides whether the engine comes in time.
func (e engine) isEmpty(err error) bool {
	return errors.As(err, new(*NoEngineError)) && (e.willBeInstalled() || e.isWanted())
}

// isWanted reports, during planning, whether the run declares a container or network of this engine.
func (e engine) isWanted() bool {
	return slices.ContainsFunc(e.w.Glyphs, func(g *scrolls.Glyph) bool {
		return (g.Kind == Kind.Name || g.Kind == NetworkKind.Name) && engineName(g) == e.name
	})
}

// require refuses t if the engine is missing, and the run cannot install it before t.
func (e engine) require(ctx context.Context, t *port.Turn) error {
	if _, err := e.version(ctx); errors.As(err, new(*NoEngineError)) {
		return programs.Await(e.w, t, programs.Missing(e.name, err))
	}
	return nil
}

// ask runs a read-only command of the engine, and returns its output.
func (e engine) ask(ctx context.Context, args ...string) (string, error) {
	out, err := e.program().Query(ctx, args...)
	return out, e.explain(err)
}

// askJSON runs a cached query, and decodes its JSON output into answer. A decoding error begins "ask podman about <about>".
func (e engine) askJSON(ctx context.Context, about string, answer any, args ...string) error {
	out, err := e.askOnce(ctx, args...)
	if err != nil {
		return err
	}
	if err := json.Unmarshal([]byte(out), answer); err != nil {
		return fmt.Errorf("ask %s about %s: %w", e.name, about, err)
	}
	return nil
}

// answers caches the results of an engine's queries by their arguments, until the World's cache is cleared.
type answers struct {
	mu   sync.Mutex
	said map[string]answer
}

type answer struct {
	out string
	err error
}

// askOnce is like ask, but caches the result.
func (e engine) askOnce(ctx context.Context, args ...string) (string, error) {
	all := port.Remember(e.w, "answers:"+e.name, func() *answers { return &answers{said: map[string]answer{}} })
	all.mu.Lock()
	defer all.mu.Unlock()
	question := strings.Join(args, "\x00")
	if a, asked := all.said[question]; asked {
		return a.out, a.err
	}
	out, err := e.ask(ctx, args...)
	if ctx.Err() == nil {
		all.said[question] = answer{out, err}
	}
	return out, err
}

// isNotFound reports whether err is an engine's message for a container or network that does not exist.
func isNotFound(err error) bool {
	said := strings.ToLower(err.Error())
	return slices.ContainsFunc([]string{"no such container", "no such object", "no such network", "not found"}, func(words string) bool {
		return strings.Contains(said, words)
	})
}

// existing runs an inspect command, and decodes its output into answer. Names that do not exist are not an error.
func (e engine) existing(ctx context.Context, about string, answer any, args ...string) error {
	out, err := e.ask(ctx, args...)
	if err != nil && !isRefusal(err) {
		return err
	}
	if out = strings.TrimSpace(out); err != nil && (out == "" || out == "[]") {
		if unreached := e.checkReached(ctx); unreached != nil || isNotFound(err) {
			return unreached
		}
		return fmt.Errorf("ask %s about %s: %w", e.name, about, err)
	}
	if jerr := json.Unmarshal([]byte(out), answer); jerr != nil {
		return errors.Join(err, fmt.Errorf("ask %s about %s: %w", e.name, about, jerr))
	}
	return nil
}

// checkReached fails if the engine is unreachable. A failed inspect alone does not distinguish that from a missing name.
func (e engine) checkReached(ctx context.Context) error {
	_, err := e.version(ctx)
	return err
}

// forget clears the engine's cached query results.
func (e engine) forget() {
	for _, kept := range []string{"answers:", "containers:", "networks:"} {
		e.w.Cache.Forget(kept + e.name)
	}
}

// do runs a command that changes the engine's state. The argument "doing", like "pull nginx", prefixes any error.
func (e engine) do(ctx context.Context, doing string, args ...string) error {
	if _, err := e.change(ctx, false, args...); err != nil {
		return fmt.Errorf("%s: %w", doing, err)
	}
	return nil
}

// change runs a command that changes the engine's state, and returns its output. With secret, errors hide the arguments.
func (e engine) change(ctx context.Context, secret bool, args ...string) (string, error) {
	defer e.forget()
	out, err := e.program().Change(ctx, secret, args...)
	return out, e.explain(err)
}

func (e engine) explain(err error) error {
	if errors.Is(err, exec.ErrNotFound) {
		return &NoEngineError{e.name}
	}
	return err
}

// refuse returns an error that points at one argument of the glyph.
func refuse(attr, summary, format string, args ...any) error {
	return &port.AttrError{Attr: attr, Summary: summary, Err: fmt.Errorf(format, args...)}
}
