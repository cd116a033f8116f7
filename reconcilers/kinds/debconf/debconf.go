package debconf

import (
	"context"
	"errors"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// Reconciler manages debconf answers.
var Reconciler = single.New[Answer](&Kind, answers{})

// An Answer is the state of a debconf question: its stanza with the answer, and its template. The journal stores it.
type Answer struct {
	Question stanza `json:"question,omitempty"`
	Template stanza `json:"template,omitempty"`
	Secret   bool   `json:"secret,omitempty"` // the question is in passwords.dat
}

// is returns the question's value, and whether it was answered explicitly (debconf's "seen" flag).
func (a Answer) is() (value string, given bool) {
	value, _ = a.Question.field("Value")
	flags, _ := a.Question.field("Flags")
	return value, strings.Contains(flags, "seen")
}

// file returns the file that has the question.
func (a Answer) file() string {
	if a.Secret {
		return secretsFile
	}
	return answersFile
}

// answers implements single.Resource.
type answers struct{ single.NoPreload }

func (answers) Name(g *scrolls.Glyph) string { return argumentsOf(g.Attrs).question }

func (answers) Look(_ context.Context, w *port.World, name string) (Answer, error) {
	question, err := read(w, answersFile, name)
	template, terr := read(w, templatesFile, name)
	secret, serr := read(w, secretsFile, name)
	if secret != "" {
		question = secret
	}
	return Answer{question, template, secret != ""}, errors.Join(err, terr, serr)
}

// Compared returns the fields used to detect a change. It omits those that packages maintain, like owners and template.
func (answers) Compared(a Answer) any {
	value, given := a.is()
	return []any{a.Question != "", value, given, a.Secret && a.Question != ""}
}

func (answers) Show(a Answer) map[string]any {
	value, given := a.is()
	if a.Question == "" {
		return nil
	}
	if a.Secret {
		return map[string]any{"given": given}
	}
	return map[string]any{"value": value, "given": given}
}

// dummy is the placeholder template that debconf-set-selections writes for a package that is not installed yet.
const dummy = "Description: Dummy template\nExtended_description: This is a fake template used to pre-seed the debconf database. " +
	"If you are seeing this, something is probably wrong.\n"

func (answers) Want(_ context.Context, _ *port.World, v single.View[Answer]) (single.Target[Answer], error) {
	args, name, to := argumentsOf(v.Glyph.Attrs), v.Resource, v.Now
	value, typ := args.value, args.typ
	was, given := v.Now.is()
	declaredBefore := false
	if v.Old != nil {
		old := argumentsOf(v.Old.Attrs)
		declaredBefore = old.value == value && old.isPassword() == args.isPassword()
	}
	if declaredBefore && v.Now.Secret && was == "" { // packages wipe a password once they have used it
		return single.Target[Answer]{To: v.Now, Effect: port.EffectWrite, SawBeyond: true}, nil
	}
	if to.Question == "" {
		to.Question = stanza("Name: " + name + "\nTemplate: " + name + "\nOwners: " + args.owner() + "\n")
	}
	if to.Template == "" {
		to.Template = stanza("Name: " + name + "\n" + dummy + "Type: " + typ + "\nOwners: " + name + "\n")
	}
	isAnswered := given && was == value
	isUnchanged := declaredBefore && isAnswered
	if args.isPassword() && !to.Secret && !isUnchanged {
		to.Secret, to.Template = true, to.Template.withType(typ)
	}
	if !isAnswered {
		to.Question = to.Question.with("Value", value, true, "Template").with("Flags", "seen", true, "Owners")
	}
	reason := host.Quoted(value)
	if given && was != value {
		reason = host.Quoted(was) + " → " + reason
	}
	wasSensitive := v.Old != nil && port.Secret(v.Old)
	if to.Secret || port.Secret(v.Glyph) || wasSensitive {
		reason = "the answer is secret"
	}
	return single.Target[Answer]{To: to, Effect: port.EffectWrite, Reason: reason, SawBeyond: true}, nil
}

func (answers) Undeclare(_ context.Context, _ *port.World, v single.View[Answer]) (single.Target[Answer], error) {
	leave := func(reason string) (single.Target[Answer], error) {
		return single.Target[Answer]{Forget: true, Reason: reason}, nil
	}
	target := single.Target[Answer]{To: v.Now, Effect: port.EffectRestore, Reason: "the old answer comes back", SawBeyond: true}
	args, layer := argumentsOf(v.Glyph.Attrs), v.OnlyLayer()
	switch owners, _ := v.Now.Question.field("Owners"); {
	case v.Now.Question == "":
		return leave("already gone, with its package")
	case layer != nil && !layer.Changed:
		return leave("it was answered so before golem; left as it is")
	case v.Found.Question != "":
		value, answered := v.Found.Question.field("Value")
		flags, flagged := v.Found.Question.field("Flags")
		target.To.Question = v.Now.Question.with("Value", value, answered, "Template").with("Flags", flags, flagged, "Owners")
		target.To.Secret = v.Found.Secret
		if strings.Contains(string(v.Now.Template), dummy) {
			target.To.Template = v.Found.Template
		} else if typ, ok := v.Found.Template.field("Type"); ok && v.Now.Secret != v.Found.Secret {
			target.To.Template = v.Now.Template.withType(typ)
		}
	case !strings.Contains(string(v.Now.Template), dummy) || owners != args.owner():
		secret := v.Now.Secret || args.isPassword()
		if value, _ := v.Now.is(); !secret || value != args.value {
			return leave("the package " + owners + " has the question now; left as it is")
		}
		target.To.Question = v.Now.Question.with("Value", "", false, "").with("Flags", "", false, "")
		target.Effect, target.Reason = port.EffectDelete, "the password is erased; the package "+owners+" keeps the question"
	default:
		target.To = Answer{Template: v.Found.Template, Secret: v.Now.Secret}
		target.Effect, target.Reason = port.EffectDelete, "golem created it, and no package has asked it"
	}
	return target, nil
}

// Enact writes a template before the question that refers to it, and removes them in the opposite order.
func (answers) Enact(ctx context.Context, w *port.World, store port.Store, c single.Change[Answer]) error {
	w.Forget()
	type edit struct {
		file string
		want stanza
	}
	parts := []edit{{templatesFile, c.To.Template}, {c.To.file(), c.To.Question}}
	switch {
	case c.To.Question == "":
		parts = []edit{{c.From.file(), ""}, parts[0]}
	case c.From.Question != "" && c.From.Secret != c.To.Secret: // the question moves between config.dat and passwords.dat
		parts = append(parts, edit{c.From.file(), ""})
	}
	for _, part := range parts {
		if part.file == templatesFile && c.From.Template == c.To.Template {
			continue
		}
		if err := write(ctx, w, store, c.Step, part.file, c.Resource, part.want); err != nil {
			return err
		}
	}
	return nil
}

// Adopt returns the attributes that declare an existing answer.
func (a answers) Adopt(ctx context.Context, w *port.World, name string) (scrolls.Attrs, error) {
	now, err := a.Look(ctx, w, name)
	if err != nil {
		return nil, err
	}
	value, given := now.is()
	typ, _ := now.Template.field("Type")
	owners, _ := now.Question.field("Owners")
	owner, _, _ := strings.Cut(owners, ",")
	switch {
	case now.Question == "":
		return nil, port.Refuse("debconf knows no such question")
	case !given:
		return nil, port.Refuse("nobody has answered it")
	case now.Secret:
		return nil, port.Refuse("the answer is secret")
	}
	attrs := scrolls.Attrs{"question": name, "type": typ, "value": value}
	if owner != argumentsOf(attrs).owner() {
		attrs["package"] = owner
	}
	return attrs, nil
}
