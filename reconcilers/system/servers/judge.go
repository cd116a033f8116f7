package servers

import (
	"cmp"
	"context"
	"errors"
	"path"
	"slices"
	"strings"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/host/proc"
)

// A Change is what one run does to the files of one server.
type Change struct {
	Context context.Context
	Host    *host.Host
	Unit    string
	// Processes has some of the unit's processes. It is empty if the server does not run yet.
	Processes []proc.Process

	// Before and After are all the server's settings, with those of the included files.
	Before, After Settings
	// Files are the changed files that the server reads: settings, and others like certificates.
	Files []string
	// Resolve follows the links in a path, as they are after the run.
	Resolve func(file string) string
	// IsLoaded reports whether the server has loaded a file since the file last changed.
	IsLoaded func(file string) bool
}

// askTimeout limits one question to a server.
const askTimeout = 10 * time.Second

// Ask runs a program that only reads, and returns its output.
func (c *Change) Ask(argv ...string) (string, error) {
	out, err := c.Host.Query(c.Context, askTimeout, argv...)
	return string(out.Stdout), err
}

// Changed returns the settings that the run adds, changes or removes.
func (c *Change) Changed() Settings { return c.Before.differingFrom(c.After) }

// Removed returns those of some settings that their scope no longer has after the run. Many reloads keep such a setting's value.
func (c *Change) Removed(names string) Settings {
	after := c.After.Named(names)
	return slices.DeleteFunc(c.Before.Named(names), func(old Setting) bool {
		return slices.ContainsFunc(after, func(s Setting) bool {
			return folded(s.Scope) == folded(old.Scope) && folded(s.Name) == folded(old.Name)
		})
	})
}

// Running returns the last of some settings before the run, if the server certainly runs with it. Use it for a setting that
// protects clients, since one that is only on the disk protects nobody.
func (c *Change) Running(names string) (s Setting, isSet bool) {
	s, isSet = c.Before.Last(names)
	return s, isSet && c.IsLoaded(s.File)
}

// A Need says how a change of a file gets into effect. A higher one outweighs a lower one.
type Need int

const (
	// NeedsLoad is met by a reload, if the server has one.
	NeedsLoad Need = iota
	// MayNeedStart means that golem does not know whether a reload is enough.
	MayNeedStart
	NeedsStart
	// BreaksReload is NeedsStart for a change after which a reload ends or breaks the server.
	BreaksReload
)

// A Verdict says what one changed file needs, and why.
type Verdict struct {
	Need    Need
	Setting string // the name of the setting that decides; "" if the whole file does
	Err     error  // why the server could not be asked
	// Names has all the settings of the file that a reload may not load.
	Names []string
}

// Verdicts returns the verdict on each of a change's files. A file that a reload loads has none.
func (s *Server) Verdicts(c *Change) map[string]Verdict {
	verdicts := map[string]Verdict{}
	record := func(v Verdict, files []string) {
		for _, file := range files {
			worst := verdicts[file]
			if v.Names = worst.Names; v.Need > worst.Need {
				worst = v
			}
			if !slices.Contains(worst.Names, v.Setting) {
				worst.Names = append(worst.Names, v.Setting)
			}
			verdicts[file] = worst
		}
	}
	changed := c.Changed()
	for _, start := range s.Load.Starts {
		need := NeedsStart
		if start.BreaksReload {
			need = BreaksReload
		}
		found := slices.Concat(changed.Named(start.Names), s.changedFilesOf(c, start.FilesOf))
		if start.Find != nil {
			more, err := start.Find(c)
			if found = append(found, more...); err != nil {
				record(Verdict{Need: MayNeedStart, Err: err}, c.Files)
			}
		}
		for _, setting := range found {
			record(Verdict{Need: need, Setting: setting.Name}, c.filesWith(setting))
		}
		record(Verdict{Need: need}, slices.DeleteFunc(slices.Clone(c.Files), func(file string) bool { return !matchesAny(start.Files, file) }))
	}
	for _, setting := range changed {
		if !s.Load.isKnownToReload(setting) {
			record(Verdict{Need: MayNeedStart, Setting: setting.Name}, c.filesWith(setting))
		}
	}
	return verdicts
}

// VerdictOnFile judges two texts of one file, without the server's other files, and without asking the server.
func (s *Server) VerdictOnFile(ctx context.Context, h *host.Host, unit, file, before, after string) Verdict {
	c := &Change{
		Context: ctx, Host: h, Unit: unit, Files: []string{file},
		Resolve: func(file string) string { return file }, IsLoaded: func(string) bool { return false },
	}
	if s.Load.Syntax != nil {
		c.Before, c.After = s.Load.Syntax(file, before), s.Load.Syntax(file, after)
	}
	return s.Verdicts(c)[file]
}

func (l Load) isKnownToReload(s Setting) bool {
	return l.Reloads == "" || s.Is(l.Reloads) || (l.AlsoReloads != nil && l.AlsoReloads(s))
}

// filesWith returns the changed files that have or had a setting. If none does, one of them has changed an include, so all count.
func (c *Change) filesWith(s Setting) []string {
	own := slices.DeleteFunc([]string{s.File, s.Target}, func(file string) bool { return !slices.Contains(c.Files, file) })
	if len(own) == 0 {
		return c.Files
	}
	return own
}

// changedFilesOf returns each of some settings that names a changed file, with that file in place of its own.
func (s *Server) changedFilesOf(c *Change, names string) (found Settings) {
	for _, setting := range c.After.Named(names) {
		for _, file := range setting.Words() {
			if !path.IsAbs(file) {
				file = path.Join(s.BasesOf(c.Unit)[0], file)
			}
			if target := c.Resolve(file); slices.Contains(c.Files, file) || slices.Contains(c.Files, target) {
				found = append(found, Setting{Name: setting.Name, File: file, Target: target})
			}
		}
	}
	return found
}

// BasesOf returns the directories in which a relative path of the server's settings begins.
func (s *Server) BasesOf(unit string) []string {
	if settings := s.SettingsOf(unit); s.RelativeTo == "" && len(settings) > 0 {
		return []string{path.Dir(settings[0])}
	}
	return strings.Fields(s.RelativeTo)
}

// A Price is a Cost that applies to a running server.
type Price struct {
	Cost
	Action string
	Err    error // why the server could not be asked
}

// PriceOf returns the first of the server's costs that applies before a change, or nil. A question without an answer never
// counts as harmless.
func (s *Server) PriceOf(c *Change) *Price {
	var unanswered *Price
	for _, cost := range s.Load.Costs {
		price, applies := &Price{Cost: cost, Action: cmp.Or(s.Load.Unasked, Reload)}, true
		if cost.Applies != nil {
			applies, price.Err = cost.Applies(c)
		}
		if price.Err != nil {
			unanswered = cmp.Or(unanswered, price)
		} else if applies {
			return price
		}
	}
	return unanswered
}

// Sentence tells a user what the action would cost.
func (p *Price) Sentence() string {
	text, situation := "A "+p.Action+" "+p.Loss, strings.ReplaceAll(p.While, "`", "")
	switch {
	case p.Err != nil:
		return text + " if " + situation + ", and golem could not ask the server: " + Cause(p.Err) + "."
	case situation != "":
		return text + ", since " + situation + "."
	}
	return text + "."
}

// Advice returns a space and the sentence that says how to make the action harmless, or "".
func (p *Price) Advice() string {
	if p.Cure == "" {
		return ""
	}
	return " Once the server runs with " + p.Cure + ", golem needs no trigger."
}

// Cause returns the reason why a server could not be asked, without a full stop.
func Cause(err error) string {
	cause, _ := host.Diagnose(err)
	return strings.TrimSuffix(cause, ".")
}

// ErrNotRunning is for a rule that can only ask a running server.
var ErrNotRunning = errors.New("it does not run yet")
