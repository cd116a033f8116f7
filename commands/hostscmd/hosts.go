package hostscmd

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"golem/commands/command"
	"golem/commands/fleet"
	"golem/commands/load"
	"golem/internal/phrases"
	"golem/plan"
	"golem/scrolls"
)

// hidden stands for a sensitive value.
const hidden = "(sensitive)"

type hostsOptions struct{ vars bool }

// HostsCommand defines golem hosts.
func HostsCommand() *command.Spec {
	var opts hostsOptions
	return &command.Spec{
		Name: "hosts", Usage: "list the inventory's hosts, groups and scrolls", ArgsUsage: "[PATTERN]",
		Description: "PATTERN selects hosts as --on does. golem connects to none of them.",
		Flags: []cli.Flag{
			command.BoolFlag(&opts.vars, "vars", "show each variable, and where its value comes from"),
			command.JSONFlag(),
		},
		NoHost: true, Prepare: command.CheckGlobalFlags, Run: opts.run,
	}
}

// A listedHost is one host's entry in golem hosts --json.
type listedHost struct {
	Host    string           `json:"host"`
	Address string           `json:"address"`
	Groups  []string         `json:"groups"`
	Scrolls []string         `json:"scrolls"`
	Sudo    bool             `json:"sudo"`
	Vars    []listedVariable `json:"vars,omitzero"`
	// Encrypted lists the files of variables that golem has no key for.
	Encrypted []string `json:"encrypted,omitempty"`
	// Omitted lists the variables of an Ansible inventory that no scroll can use.
	Omitted []omittedVariable `json:"omitted,omitempty"`
}

type omittedVariable struct {
	Name   string `json:"name"`
	Reason string `json:"reason"`
}

type listedVariable struct {
	Name      string          `json:"name"`
	Value     json.RawMessage `json:"value"`
	Sensitive bool            `json:"sensitive"`
	Source    string          `json:"source"`
}

func (opts *hostsOptions) run(ctx context.Context, env *command.Env) error {
	loader := load.New(env)
	loader.SkipOutputs = !opts.vars
	members, err := selectMembers(ctx, env, loader)
	if err == nil && opts.vars {
		err = loader.BufferPipes()
	}
	if err != nil {
		return err
	}
	hosts := make([]listedHost, len(members))
	for i, m := range members {
		hosts[i] = listedHost{Host: m.Name, Address: m.Address, Groups: append([]string{}, m.Groups...), Scrolls: shortPaths(m.AllScrolls()), Sudo: m.Sudo}
		if opts.vars {
			if err := hosts[i].addVariables(m.AllScrolls(), loader.OfflineOptions(ctx, m)); err != nil {
				return err
			}
		}
	}
	return env.UI.PrintResult("hosts", hosts, func(out *plan.Printer) error { return printHosts(out, hosts) })
}

func shortPaths(paths []string) []string {
	short := make([]string, len(paths))
	for i, path := range paths {
		short[i] = load.ShortPath(path)
	}
	return short
}

// selectMembers returns the hosts that the arguments and --on select. Unlike --on, it accepts only hosts of the inventory.
func selectMembers(ctx context.Context, env *command.Env, loader *load.Loader) (members []*scrolls.Member, err error) {
	inventory, err := loader.ReadInventory(ctx)
	words := slices.Concat(env.Global.On, env.Args.Slice())
	switch {
	case err != nil:
		return nil, err
	case inventory == nil:
		return nil, phrases.WithHint("hosts: there is no inventory", fleet.NoInventoryHint)
	case len(words) == 0:
		return inventory.Hosts, nil
	}
	selected, err := fleet.SelectHosts(words, inventory, false)
	if err != nil && !env.IsRemote() { // the errors are worded for --on
		return nil, phrases.WithHint("hosts"+strings.TrimPrefix(err.Error(), "--on"), phrases.HintOf(err))
	}
	for _, h := range selected {
		if h.InventoryEntry == nil {
			hint := "golem hosts lists all hosts"
			if h.SuggestedName != "" {
				hint = "did you mean " + h.SuggestedName + "?"
			}
			return nil, phrases.WithHint(fmt.Sprintf("hosts %s: %s has no such host", h.Name, inventory.Path), hint)
		}
		if !slices.Contains(members, h.InventoryEntry) {
			members = append(members, h.InventoryEntry)
		}
	}
	return members, err
}

// addVariables lists the variables of the host's scrolls, or without any those of the current directory's scroll.
func (h *listedHost) addVariables(paths []string, o scrolls.Options) error {
	if len(paths) == 0 {
		paths = []string{"."}
	}
	var all []scrolls.VariableValue
	isSensitive := map[string]bool{}
	for _, path := range paths {
		if err := scrolls.CheckPath(path); errors.Is(err, scrolls.ErrNoScroll) || errors.Is(err, fs.ErrNotExist) {
			path = ""
		}
		values, unread, err := scrolls.ListVariables(path, o)
		if err != nil {
			return err
		}
		all, h.Encrypted = append(all, values...), append(h.Encrypted, shortPaths(unread)...)
	}
	for _, v := range all {
		isSensitive[v.Name] = isSensitive[v.Name] || v.JSON == nil
	}
	h.Vars, h.Encrypted = []listedVariable{}, slices.Compact(slices.Sorted(slices.Values(h.Encrypted)))
	for _, v := range all {
		if v.WhyOmitted != "" {
			if omitted := (omittedVariable{v.Name, v.WhyOmitted}); !slices.Contains(h.Omitted, omitted) {
				h.Omitted = append(h.Omitted, omitted)
			}
			continue
		}
		listed := listedVariable{Name: v.Name, Value: v.JSON, Sensitive: isSensitive[v.Name], Source: cmp.Or(v.Source, load.ShortPath(v.File))}
		if v.Source == "default" {
			listed.Source += " in " + load.ShortPath(v.File)
		}
		if listed.Sensitive {
			listed.Value = json.RawMessage(`"` + hidden + `"`)
		}
		if !slices.ContainsFunc(h.Vars, func(other listedVariable) bool { return other.Name == v.Name && other.Source == listed.Source }) {
			h.Vars = append(h.Vars, listed)
		}
	}
	slices.SortStableFunc(h.Vars, func(a, b listedVariable) int { return strings.Compare(a.Name, b.Name) })
	return nil
}

func printHosts(out *plan.Printer, hosts []listedHost) error {
	list := func(words []string) string { return plan.Printable(cmp.Or(strings.Join(words, ", "), "-")) }
	var rows [][]string
	for _, h := range hosts {
		rows = append(rows, []string{plan.Printable(h.Host), plan.Printable(h.Address), list(h.Groups), list(h.Scrolls)})
	}
	err := out.Table([]string{"HOST", "ADDRESS", "GROUPS", "SCROLLS"}, rows, "The inventory has no host.")
	for _, h := range hosts {
		if h.Vars != nil {
			err = errors.Join(err, h.printVariables(out))
		}
	}
	return err
}

func (h *listedHost) printVariables(out *plan.Printer) error {
	var rows [][]string
	for _, v := range h.Vars {
		value := htmlEscapes.Replace(string(v.Value))
		if v.Sensitive {
			value = hidden
		}
		rows = append(rows, []string{plan.Printable(v.Name), plan.Printable(v.Source), plan.Printable(value)})
	}
	err := errors.Join(out.Printf("\n%s\n", out.Bold("== "+plan.Printable(h.Host))), out.Table([]string{"VARIABLE", "FROM", "VALUE"}, rows, "No variables."))
	for _, v := range h.Omitted {
		err = errors.Join(err, out.Say("%s is omitted: %s", plan.Printable(v.Name), v.Reason))
	}
	for _, file := range h.Encrypted {
		err = errors.Join(err, out.Say("%s is encrypted, and may set further variables or replace these. --identity lists them.", plan.Printable(file)))
	}
	return err
}

// htmlEscapes undoes the escapes that a JSON encoder adds for HTML.
var htmlEscapes = strings.NewReplacer(`\\`, `\\`, `\u003c`, "<", `\u003e`, ">", `\u0026`, "&")
