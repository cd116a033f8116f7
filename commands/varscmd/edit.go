package varscmd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"

	"golem/commands/command"
	"golem/commands/load"
	"golem/commands/ui"
	"golem/internal/phrases"
	"golem/plan"
	"golem/reconcilers/host"
	"golem/scrolls"
	"golem/scrolls/agefile"
)

// An edit is one run of golem vars edit.
type edit struct {
	ui         *ui.UI
	file       *varFile
	recipients *agefile.Recipients
	original   []byte // the file's clear text
	text       []byte // as the editor has left it
	work       *workCopy
}

func (opts *options) edit(ctx context.Context, env *command.Env) error {
	e, err := opts.prepareEdit(env)
	if err != nil {
		return err
	}
	if e.work, err = newWorkCopy(filepath.Base(e.file.path), e.original); err != nil {
		return err
	}
	err = e.editUntilValid(ctx)
	if removeErr := e.work.remove(); removeErr != nil {
		e.ui.PrintError(removeErr)
	}
	if err == nil {
		err = e.save()
	}
	if err == nil || bytes.Equal(e.text, e.original) || isBlank(e.text) {
		return err
	}
	return e.keepDraft(err)
}

// prepareEdit finds every obstacle that can be known before the user has typed anything.
func (opts *options) prepareEdit(env *command.Env) (*edit, error) {
	keys, err := opts.readKeys(env)
	if err != nil {
		return nil, err
	}
	f, err := readVarFile(env.Args.First())
	if err != nil {
		return nil, err
	}
	e := &edit{ui: env.UI, file: f, original: f.content}
	if f.isEncrypted() {
		e.original, err = keys.Decrypt(f.name, f.content)
	} else if checkErr := scrolls.CheckVariableFile(f.name, f.content); checkErr != nil {
		err = errors.Join(checkErr, phrases.WithHint(fmt.Sprintf("encrypt %s: it is no valid file of variables", f.name), "correct it first, or name another file"))
	}
	if err != nil {
		return nil, err
	}
	e.text = e.original
	e.recipients, err = keys.recipientsOf(f)
	return e, err
}

// editUntilValid runs the editor, and at a terminal offers to run it again while the text has a mistake.
func (e *edit) editUntilValid(ctx context.Context) error {
	for {
		editorErr := e.work.edit(ctx, e.ui)
		text, err := e.work.read()
		if err == nil {
			e.text = text
		}
		if err = errors.Join(editorErr, err); err != nil {
			return err
		}
		if err = scrolls.CheckVariableFile(e.file.name, e.text); err == nil || !e.ui.CanAsk() {
			return err
		}
		e.ui.PrintError(err)
		if e.awaitEnter(ctx) != nil {
			return fmt.Errorf("correct %s: %w", e.file.name, context.Canceled)
		}
	}
}

func (e *edit) awaitEnter(ctx context.Context) error {
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt) // golem has left that signal to the editor
	defer stop()
	_, err := e.ui.LineReader(true)(ctx, "Press Enter to correct the text, or Ctrl-C to stop. ")
	return err
}

func isBlank(text []byte) bool { return len(bytes.TrimSpace(text)) == 0 }

func (e *edit) save() error {
	f := e.file
	switch isUnchanged := bytes.Equal(e.text, e.original); {
	case isUnchanged && f.info == nil:
		return e.ui.PrintSentence(f.name + " is not created, because the text is empty.")
	case isUnchanged && f.isEncrypted():
		return e.ui.PrintSentence(f.name + " is unchanged.")
	case isBlank(e.text):
		return phrases.WithHint("edit "+f.name+": the text is empty, so the file is unchanged", "to remove all variables, delete the file, or leave a comment in it")
	}
	if err := f.save(e.text, e.recipients); err != nil {
		return err
	}
	return e.ui.WarnIfPrintFailed(e.ui.PrintSentence(describeSaved(f, e.recipients)))
}

// varsCommand returns the shell line for a subcommand of golem vars.
func varsCommand(args ...string) string {
	return host.CommandText(append([]string{"golem", "vars"}, args...))
}

func describeSaved(f *varFile, r *agefile.Recipients) string {
	return fmt.Sprintf("Encrypted %s for %s in %s.", f.name, plan.Count(r.Len(), "recipient", "recipients"), r.Path)
}

// keepDraft reports cause, and encrypts the edited text to a new file: beside the real one, or else in memory. If both
// fail, it prints the encrypted text.
func (e *edit) keepDraft(cause error) error {
	code := command.ExitCodeOf(cause)
	if code != command.ExitInterrupted {
		e.ui.PrintError(cause)
	}
	content, err := e.recipients.Encrypt(e.text, false)
	if err != nil {
		return err
	}
	f := e.file
	for _, dir := range []string{filepath.Dir(f.path), e.work.memoryDir} {
		draft, err := f.saveDraft(dir, content)
		if err != nil {
			continue
		}
		draft = load.ShortPath(draft)
		move, editDraft := host.CommandText([]string{"mv", draft, load.ShortPath(f.path)}), varsCommand("edit", draft)
		hint := "to go on: " + editDraft + " && " + move
		switch {
		case errors.Is(cause, errChangedMeanwhile):
			hint = "copy your changes from there, and delete it; this shows them: " + varsCommand("show", draft)
		case dir == e.work.memoryDir:
			hint = "a reboot deletes that file; once the disk takes it: " + move
		}
		e.ui.PrintError(phrases.WithHint(fmt.Sprintf("%s is not saved; your text is in %s, encrypted", f.name, draft), hint))
		return code
	}
	e.ui.Warn("golem: ", f.name+" is not saved, and no draft can be written. Copy your text from here; it is encrypted:")
	fmt.Fprintf(e.ui.Stderr, "%s", content)
	return code
}
