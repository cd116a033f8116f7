package help

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v3"

	"golem/commands/modules"
	"golem/plan"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// Shells lists the shells that golem has a completion script for.
//
// golem does not use the scripts of urfave/cli. They cut a word at its first colon, which breaks keys like
// file:/etc/motd. They also let bash expand the candidates, so a file name in the journal could run a command.
var Shells = []string{"bash", "zsh", "fish"}

// A Completion is a word that the shell may offer, with its description.
type Completion struct{ Word, Description string }

// A commandLine is the parsed state of a partly typed command line.
type commandLine struct {
	isHelp      bool // the line begins with golem help
	command     *cli.Command
	flags       []cli.Flag // the flags of the current subcommand and its parents
	flagValues  map[string]string
	sources     Sources
	args        []string // the positional arguments before the word being completed
	prefix      string   // the typed part of the word being completed
	pendingFlag string   // the flag that still expects its value, or ""
	flagsEnded  bool     // "--" was seen
}

// Sources provide the words that depend on the user's files.
type Sources struct {
	// OpenJournal opens a journal, given the values of --root and --state.
	OpenJournal func(root, journal string) (*state.Reader, error)
	// ReadInventory returns the inventory for a value of --inventory, or nil.
	ReadInventory func(path string) *scrolls.Inventory
}

// FindUnknownCommand returns the first unknown subcommand in args, with its parent command. It returns nil if there is
// none, or if an unknown flag comes first.
func FindUnknownCommand(root *cli.Command, args []string) (*cli.Command, string) {
	t := &commandLine{command: root, flags: root.Flags, flagValues: map[string]string{}}
	for _, word := range args {
		if name, _, _ := strings.Cut(strings.TrimLeft(word, "-"), "="); t.pendingFlag == "" && strings.HasPrefix(word, "-") &&
			!slices.ContainsFunc(t.flags, func(f cli.Flag) bool { return slices.Contains(f.Names(), name) }) {
			return nil, ""
		}
		if t.consume(word); len(t.args) > 0 && len(t.command.Commands) > 0 {
			return t.command, word
		}
	}
	return nil, ""
}

// Complete returns the completions for the last of words. The given map holds the values of flags parsed earlier.
func Complete(root *cli.Command, given map[string]string, words []string, sources Sources) []Completion {
	if len(words) == 0 {
		words = []string{""}
	}
	t := &commandLine{command: root, flags: root.Flags, flagValues: given, sources: sources}
	last := words[len(words)-1]
	for _, word := range words[:len(words)-1] {
		t.consume(word)
	}
	lead := ""
	if name, typed, ok := strings.Cut(last, "="); ok && t.pendingFlag == "" && strings.HasPrefix(last, "--") && !t.flagsEnded {
		t.pendingFlag, lead, last = strings.TrimPrefix(name, "--"), name+"=", typed
	}
	t.prefix = last
	var fit []Completion
	for _, o := range t.candidates(last) {
		if strings.HasPrefix(o.Word, last) && plan.Printable(o.Word) == o.Word {
			fit = append(fit, Completion{lead + o.Word, plan.Printable(o.Description)})
		}
	}
	return fit
}

// consume parses one complete word of the command line.
func (t *commandLine) consume(word string) {
	switch {
	case t.pendingFlag != "":
		t.flagValues[t.pendingFlag], t.pendingFlag = word, ""
	case word == "--" && !t.flagsEnded:
		t.flagsEnded = true
	case strings.HasPrefix(word, "-") && word != "-" && !t.flagsEnded:
		name, value, has := strings.Cut(strings.TrimLeft(word, "-"), "=")
		if has {
			t.flagValues[name] = value
			return
		}
		i := slices.IndexFunc(t.flags, func(f cli.Flag) bool { return slices.Contains(f.Names(), name) })
		if i >= 0 && t.flags[i].(cli.DocGenerationFlag).TakesValue() {
			t.pendingFlag = name
		}
	case word == "help" && len(t.args) == 0 && t.command.Root() == t.command: // complete "help X" like "X"
		t.isHelp = true
	case len(t.args) == 0 && t.command.Command(word) != nil:
		t.command = t.command.Command(word)
		t.flags = append(slices.Clone(t.command.Flags), t.flags...)
	default:
		t.args = append(t.args, word)
	}
}

// candidates returns all completions for the current position, without filtering them by prefix.
func (t *commandLine) candidates(last string) []Completion {
	var all []Completion
	switch {
	case t.pendingFlag != "":
		return t.completeFlagValue(t.pendingFlag)
	case strings.HasPrefix(last, "-") && !t.flagsEnded:
		for _, f := range relevantFlags("golem "+t.command.Name, t.flags) {
			all = append(all, Completion{"--" + f.Names()[0], strings.ReplaceAll(f.(cli.DocGenerationFlag).GetUsage(), "`", "")})
		}
		if t.isHelp && t.command.Root() == t.command {
			all = append(all, Completion{"--all", "list all commands and options"})
		}
		return append(all, Completion{"--help", "show help"})
	case len(t.args) > 0 || len(t.command.Commands) == 0:
		return t.completeArgument()
	}
	for _, c := range t.command.VisibleCommands() {
		all = append(all, Completion{c.Name, c.Usage})
	}
	return all
}

func (t *commandLine) completeFlagValue(flag string) []Completion {
	switch {
	case flag == "target", flag == "exclude":
		return append(t.completeFromJournal(completeKeys), t.completeFromJournal(completeLeaves)...)
	case flag == "to" && t.command.Name == "rollback", flag == "against", flag == "data-from":
		return t.completeFromJournal(t.completeRevisions)
	case flag == "name":
		return t.completeFromJournal(completeLineages)
	case flag == "on":
		return t.completeHosts()
	case flag == "format":
		return []Completion{{string(plan.Mermaid), "for Markdown"}, {string(plan.Dot), "for Graphviz"}}
	}
	return nil
}

func (t *commandLine) completeArgument() []Completion {
	var all []Completion
	switch place := fmt.Sprintf("%s %d", strings.TrimPrefix(t.command.FullName(), "golem "), len(t.args)); place {
	case "explain 0", "adopt 0":
		for _, kind := range port.Kinds() {
			if kind.NoAdopt == "" || place == "explain 0" {
				all = append(all, Completion{kind.Name, kindSummary(kind)})
			}
		}
		if place == "explain 0" {
			headings := KeywordHeadings()
			for _, word := range slices.Sorted(maps.Keys(headings)) {
				all = append(all, Completion{word, headings[word]})
			}
			for _, word := range Topics() {
				all = append(all, Completion{word, topics()[word].title})
			}
		}
	case "add 0":
		shipped, _ := modules.All() // completion cannot show errors; golem add itself will
		for _, m := range shipped {
			all = append(all, Completion{m.Name, m.Summary})
		}
	case "completion 0":
		for _, shell := range Shells {
			all = append(all, Completion{shell, ""})
		}
	case "hosts 0":
		return t.completeHosts()
	case "show 0":
		return t.completeFromJournal(t.completeRevisions)
	case "state show 0", "state forget 0", "state move 0":
		return t.completeFromJournal(completeKeys)
	case "state move 1", "state rename 0":
		return t.completeFromJournal(completeLineages)
	case "backups show 0", "backups restore 0", "backups delete 0", "kept show 0", "kept restore 0":
		return t.completeFromJournal(completeBackups)
	}
	return all
}

// completeHosts offers the inventory's hosts and groups as the last element of a list like "@web,!web2".
func (t *commandLine) completeHosts() (all []Completion) {
	inventory := t.sources.ReadInventory(t.flagValues["inventory"])
	if inventory == nil {
		return nil
	}
	lead, sizes := t.prefix[:strings.LastIndexAny(t.prefix, ",!&")+1], map[string]int{}
	for _, m := range inventory.Hosts {
		all = append(all, Completion{lead + m.Name, m.Address})
		for _, group := range m.Groups {
			sizes[group]++
		}
	}
	sizes["all"] = len(inventory.Hosts)
	for _, group := range slices.Sorted(maps.Keys(sizes)) {
		all = append(all, Completion{lead + "@" + group, plan.Count(sizes[group], "host", "hosts")})
	}
	return all
}

// completeFromJournal opens the journal and returns the callback's completions. On an error it returns nil, because
// shell completion cannot show errors.
func (t *commandLine) completeFromJournal(list func(*state.Reader, *state.Snapshot) []Completion) []Completion {
	r, err := t.sources.OpenJournal(t.flagValues["root"], t.flagValues["state"])
	if err != nil {
		return nil
	}
	defer r.Close()
	snap, err := r.Snapshot()
	if err != nil {
		return nil
	}
	return list(r, snap)
}

func completeKeys(_ *state.Reader, snap *state.Snapshot) (all []Completion) {
	for _, a := range snap.Applied {
		all = append(all, Completion{string(a.Key), a.Lineage})
	}
	return all
}

func completeLeaves(_ *state.Reader, snap *state.Snapshot) (all []Completion) {
	for _, a := range snap.Applied {
		for _, leaf := range a.Leaves() {
			if o := (Completion{leaf, "a leaf of " + a.Lineage}); !slices.Contains(all, o) {
				all = append(all, o)
			}
		}
	}
	return all
}

func completeLineages(_ *state.Reader, snap *state.Snapshot) (all []Completion) {
	for _, name := range slices.Sorted(maps.Keys(snap.Lineages)) {
		all = append(all, Completion{name, fmt.Sprintf("revision %d", snap.Lineages[name].Revision)})
	}
	return all
}

func (t *commandLine) completeRevisions(r *state.Reader, _ *state.Snapshot) (all []Completion) {
	revisions, _ := r.Revisions(t.flagValues["name"])
	several := slices.ContainsFunc(revisions, func(rev *state.Revision) bool { return rev.Lineage != revisions[0].Lineage })
	for _, rev := range revisions {
		word := strconv.Itoa(rev.Number)
		if (several && t.command.Name == "show") || strings.Contains(t.prefix, "@") {
			word = rev.Lineage + "@" + word
		}
		all = append(all, Completion{word, fmt.Sprintf("%s, %s", rev.Lineage, rev.Run.Started.Local().Format("2006-01-02 15:04"))})
	}
	return all
}

func completeBackups(r *state.Reader, _ *state.Snapshot) (all []Completion) {
	kept, _ := r.KeptList()
	for _, k := range kept {
		all = append(all, Completion{strconv.FormatInt(k.ID, 10), k.Path})
	}
	return all
}
