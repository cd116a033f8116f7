package runcmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"golem/commands/command"
	"golem/commands/load"
	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/host/shell"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// chooseTryName returns the scroll name for golem try: --name, or else an unused name based on the program. It also
// returns the next revision number if an earlier golem try is still applied under that name, and otherwise 0.
func chooseTryName(env *command.Env, argv []string) (name string, revision int, err error) {
	snap, err := env.Snapshot()
	if err != nil {
		return "", 0, err
	}
	glyphsUsing := func(name string) []state.Applied {
		return slices.DeleteFunc(slices.Clone(snap.Applied), func(a state.Applied) bool {
			return a.Lineage != name && a.Key != scrolls.MakeKey("command", name)
		})
	}
	if name = env.Global.Name; name != "" {
		all := glyphsUsing(name)
		hasOnlyCommand := len(all) == 1 && all[0].Lineage == name && all[0].Key == scrolls.MakeKey("command", name)
		switch {
		case len(all) == 0:
			return name, 0, scrolls.CheckName(name)
		case hasOnlyCommand && snap.Lineages[name].Source == "":
			return name, snap.Revision(name) + 1, nil // only golem try has used this name, never a scroll file
		}
		return "", 0, phrases.WithHint(fmt.Sprintf("try: a scroll manages %q on this host already", name), "take another --name")
	}
	program := strings.Map(func(r rune) rune {
		if r <= unicode.MaxASCII && (unicode.In(r, unicode.Letter, unicode.Digit) || r == '_') {
			return r
		}
		return '-'
	}, filepath.Base(argv[0]))
	for i := 1; ; i++ {
		name = "try-" + program
		if i > 1 {
			name += fmt.Sprint("-", i)
		}
		if len(glyphsUsing(name)) == 0 {
			return name, 0, scrolls.CheckName(name)
		}
	}
}

// resolveProgram checks that argv can be written in a scroll, and makes a relative program path absolute.
func resolveProgram(argv []string) ([]string, error) {
	program := argv[0]
	name, _, assigns := strings.Cut(program, "=")
	_, statErr := os.Lstat(program)
	switch {
	case slices.ContainsFunc(argv, func(word string) bool { return !scrolls.Spellable(word) }):
		return nil, errors.New("try: a word of the command is no UTF-8, and no scroll could hold it")
	case assigns && port.EnvName().MatchString(name) && len(argv) > 1:
		return nil, phrases.WithHint(fmt.Sprintf("try: %s sets a variable, and only a shell reads that", host.Quoted(program)),
			"put env before it: golem try -- env "+host.CommandText(argv))
	case (statErr != nil && strings.ContainsAny(program, " \t\n|;&<>=")) || program == "":
		return nil, phrases.WithHint(fmt.Sprintf("try: %q is a line for a shell, not a program", program),
			"golem try -- sh -c "+shell.Quote(strings.Join(argv, " ")))
	case !strings.Contains(program, "/") && port.ProgramName().MatchString(program):
		if _, err := exec.LookPath(program); err != nil && statErr == nil {
			return nil, phrases.WithHint(fmt.Sprintf("try: no program is called %s", program), "for the file in this directory, write ./"+program)
		}
		return argv, nil
	}
	abs, err := filepath.Abs(program)
	if err != nil {
		return nil, fmt.Errorf("try: find the current directory: %w", err)
	}
	if st, err := os.Stat(abs); err == nil && st.Mode().IsRegular() && st.Mode()&0o111 == 0 {
		return nil, phrases.WithHint(fmt.Sprintf("try: %s is not executable", host.Quoted(program)), "if it is a script: golem try -- sh "+host.CommandText(argv))
	}
	return append([]string{abs}, argv[1:]...), nil
}

// tryWorkDir returns the working directory for golem try --user: normally the current directory. If that directory is
// outside the user's home and closed to other users, the result is the home, or "/" if the home is missing.
func tryWorkDir(name string) (string, error) {
	dir, err := os.Getwd()
	if err != nil {
		return "", fmt.Errorf("try: find the current directory: %w", err)
	}
	u, err := user.Lookup(name)
	if err != nil || dir == u.HomeDir || host.Beneath(dir, u.HomeDir) {
		return dir, nil //nolint:nilerr // the plan reports an unknown user
	}
	const othersEnter = 0o001
	for _, up := range append(host.Ancestors(dir), dir) {
		if st, err := os.Stat(up); err == nil && st.Mode()&othersEnter == 0 {
			if _, err := os.Stat(u.HomeDir); err != nil {
				return "/", nil //nolint:nilerr // the user has no home
			}
			return u.HomeDir, nil
		}
	}
	return dir, nil
}

// scrollText returns a scroll with argv as its one captured command. A revision above 0 is put into the command's
// environment, so that the same command counts as changed and runs again.
func (opts *tryOptions) scrollText(name string, revision int, argv []string) (string, error) {
	dir, err := tryWorkDir(opts.user)
	if err != nil {
		return "", err
	}
	attrs := scrolls.Attrs{"run": port.AnyList(argv), "capture": true, "dir": dir, "on_change": "rerun", "units": true}
	if opts.live {
		attrs["capture"] = "live"
	}
	if opts.user != "" {
		attrs["user"] = opts.user
	}
	if revision > 0 && !opts.hcl.IsSet {
		attrs["env"] = map[string]any{"GOLEM_TRY_REVISION": strconv.Itoa(revision)}
	}
	return fmt.Sprintf("name = %q\n\n%s", name, scrolls.WriteGlyph(port.KindOf("command").Kind, name, attrs)), nil
}

// tryInputsComment precedes the command in the scroll that --hcl writes.
const tryInputsComment = `# golem runs this command again only when this block changes. An edit of a script or playbook that it reads reruns nothing,
# and neither does an edit of a file that it wrote. To name such inputs, add their sums to the block:
#   env = { INPUTS = filesha256("/path/to/script") }
`

// noRetryPolicy turns off retries for golem try, because the command's first attempt may have consumed stdin.
const noRetryPolicy = "policy {\n  retry {\n    max_attempts = 1\n  }\n}\n"

func loadScrollText(ctx context.Context, env *command.Env, text string) (*scrolls.Scroll, error) {
	dir, err := os.MkdirTemp("", "golem-try-")
	if err != nil {
		return nil, fmt.Errorf("try: %w", err)
	}
	defer os.RemoveAll(dir)
	if err := os.WriteFile(filepath.Join(dir, "main.hcl"), []byte(text), 0o600); err != nil {
		return nil, fmt.Errorf("try: %w", err)
	}
	o := load.New(env).LocalOptions(ctx)
	o.Name, o.Vars, o.VarFiles = "", nil, nil
	scroll, err := scrolls.Load(dir, o)
	if err != nil {
		return nil, err
	}
	scroll.Source = "golem try"
	return scroll, nil
}
