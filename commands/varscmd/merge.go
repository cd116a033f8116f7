package varscmd

import (
	"context"
	"errors"
	"fmt"

	"golem/commands/command"
	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/scrolls"
	"golem/scrolls/agefile"
	"golem/scrolls/vartext"
)

// A merging is one run of golem vars merge (docs/design/secrets.md).
type merging struct {
	keys               *keyring
	target             *varFile // the file in git's work tree that is being merged; only its name and path are set
	base, ours, theirs *version
}

// A version is one of the three files of a merge.
type version struct {
	*varFile
	text   *vartext.Text
	header *agefile.Header // nil for clear text
}

func (opts *options) merge(ctx context.Context, env *command.Env) error {
	m, err := opts.prepareMerge(ctx, env)
	if err != nil {
		return err
	}
	merged, conflicts := vartext.Merge(m.base.text, m.ours.text, m.theirs.text)
	text := merged.Bytes()
	if len(conflicts) == 0 && scrolls.CheckVariableFile(m.target.name, text) != nil {
		return phrases.WithHint("merge "+m.target.name+": the comments of both sides do not fit together", m.byHandHint())
	}
	if m.ours.header == nil && m.theirs.header == nil { // git's pattern also matches a file without secrets
		if err := m.ours.replace(text); err != nil {
			return err
		}
		return m.conflictError(conflicts, "keep one value of each in that file")
	}
	choice, err := m.chooseRecipients()
	if err != nil {
		return err
	}
	if err := m.ours.save(text, choice.recipients); err != nil {
		return err
	}
	name := m.target.name
	switch rekey := varsCommand("rekey", name); {
	case len(conflicts) > 0:
		return m.conflictError(conflicts, "keep one value of each with "+varsCommand("edit", name))
	case choice.isInDoubt:
		return phrases.WithHint("merge "+name+": the variables are merged, but golem has not encrypted both sides, so it cannot tell who may read the result",
			"check "+recipientsFile+", and then run: "+rekey+" && "+m.gitCommand("add"))
	case choice.lacksKeys:
		env.UI.Warn("note: ", name+" is merged, but may lack a key that "+recipientsFile+" has after the merge. Then run: "+rekey)
	}
	return nil
}

// prepareMerge reads and decrypts the three versions.
func (opts *options) prepareMerge(ctx context.Context, env *command.Env) (_ *merging, err error) {
	m := &merging{base: &version{}, ours: &version{}, theirs: &version{}}
	if m.keys, err = opts.readKeys(env); err != nil {
		return nil, err
	}
	versions := []*version{m.base, m.ours, m.theirs}
	for i, v := range versions {
		if v.varFile, err = readExistingFile(env.Args.Slice()[i]); err != nil {
			return nil, err
		}
	}
	m.target = findTarget(ctx, m.ours.varFile, m.theirs.varFile)
	for i, side := range []string{"base", "ours", "theirs"} {
		if err := m.open(versions[i], side); err != nil {
			return nil, errors.Join(err, phrases.WithHint("merge "+m.target.name+": it stays as it is on our side",
				"correct the cause, and merge it again with "+m.gitCommand("checkout", "--merge")+"; or let somebody merge who can read all three versions"))
		}
	}
	if m.ours.text.IsJSON != m.theirs.text.IsJSON {
		return nil, phrases.WithHint("merge "+m.target.name+": one side is HCL, and the other is JSON", m.byHandHint())
	}
	return m, nil
}

// open decrypts and parses a version. Its errors name the side, since git's temporary names mean nothing to the user.
func (m *merging) open(v *version, side string) error {
	v.name = fmt.Sprintf("%s (%s)", m.target.name, side)
	src, err := m.keys.textOf(v.varFile)
	if err == nil && v.isEncrypted() {
		v.header, err = agefile.ReadHeader(v.name, v.content)
	}
	if err != nil {
		return err
	}
	parse := vartext.Parse
	if v == m.base {
		parse = vartext.ParseBase
	}
	v.text, err = parse(v.name, src)
	return err
}

// conflictError returns nil if there are no conflicts.
func (m *merging) conflictError(conflicts []string, advice string) error {
	if len(conflicts) == 0 {
		return nil
	}
	noun := "variable"
	if len(conflicts) > 1 {
		noun += "s"
	}
	return phrases.WithHint(fmt.Sprintf("merge %s: both sides have changed the %s %s", m.target.name, noun, phrases.AndList(conflicts)),
		advice+", and then run "+m.gitCommand("add"))
}

func (m *merging) byHandHint() string {
	return "the file stays as it is on our side; copy the other side's changes with " + varsCommand("edit", m.target.name)
}

// gitCommand returns the shell line that runs git on the merged file.
func (m *merging) gitCommand(args ...string) string {
	return host.CommandText(append(append([]string{"git"}, args...), m.target.name))
}
