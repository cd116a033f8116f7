package journalcmd

import (
	"cmp"
	"fmt"
	"strings"

	"golem/commands/command"
	"golem/commands/display"
	"golem/plan"
	"golem/scrolls"
	"golem/state"
)

func (opts *showOptions) checkLogFlag(env *command.Env) error {
	switch {
	case !opts.log:
	case namesPlanFile(env.Args):
		return env.Usagef("a saved plan has no output; --log takes a revision")
	case opts.against.IsSet || env.Args.Len() > 1:
		return env.Usagef("--log takes one revision, and compares nothing")
	}
	return nil
}

// showLog prints the output of a revision's commands.
func showLog(env *command.Env, r *state.Reader, rev *state.Revision) error {
	all, err := r.OutputsOf(rev.Run.ID)
	if err != nil {
		return err
	}
	snap, err := r.Snapshot()
	if err != nil {
		return err
	}
	var secrets scrolls.Secrets // a scroll may have marked a value as sensitive since
	plan.LearnSecrets(&secrets, nil, snap, nil)
	for i := range all {
		o := &all[i]
		o.Text, o.Command, o.Description = secrets.RedactMessage(o.Text), secrets.RedactMessage(o.Command), secrets.Redact(o.Description)
	}
	return env.UI.PrintResult("log", all, func(out *plan.Printer) error {
		if len(all) == 0 {
			return out.Say("%s@%d has no output of commands.", plan.Printable(rev.Lineage), rev.Number)
		}
		var blocks []string
		for _, o := range all {
			blocks = append(blocks, outputText(out, o))
		}
		return out.Printf("%s", strings.Join(blocks, "\n"))
	})
}

func outputText(out *plan.Printer, o state.Output) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s  %s", out.Bold(plan.Printable(string(o.Key))), plan.Printable(cmp.Or(o.Description, o.Command)))
	if o.Failed {
		b.WriteString(" " + out.Bad("(failed)"))
	}
	b.WriteString("\n")
	if o.Truncated {
		b.WriteString(out.Faint("… golem kept only the last 64 KiB") + "\n")
	}
	for _, line := range display.OutputLines(o.Text) {
		b.WriteString("| " + line + "\n")
	}
	return b.String()
}
