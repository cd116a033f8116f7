package scrolls

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"
	"github.com/zclconf/go-cty/cty/gocty"
)

// HostSettings are what a host's golem.hcl says beside its policy.
type HostSettings struct {
	Retention *Retention // nil: the journal keeps all of its history
	Upgrades  int        // how many upgrades keep their originals; 0: DefaultUpgrades
	OnFailure []string   // a command with its arguments, for a run that nobody watches; nil for none
	Upgrade   UpgradeSettings
}

// Retention says which history of the journal may go by itself.
type Retention struct {
	Keep      time.Duration // younger revisions stay
	Revisions int           // so many of each scroll stay, however old
}

// DefaultUpgrades keep their originals where no retention block says how many.
const DefaultUpgrades = 3

// defaultRevisions stay where a retention block does not say how many.
const defaultRevisions = 50

// HostPolicy is the host's own policy as that of a root scroll, for what is done without
// a scroll. What is wrong with its file is *Diagnostics.
func HostPolicy(path string, facts map[string]any) (map[string]Policy, error) {
	policy, _, err := hostFile(path, facts)
	if err != nil {
		return nil, err
	}
	return map[string]Policy{"": policy}, nil
}

// ReadHostSettings reads what the host's golem.hcl says beside its policy. What is wrong with it is *Diagnostics.
func ReadHostSettings(path string, facts map[string]any) (HostSettings, error) {
	_, settings, err := hostFile(path, facts)
	return settings, err
}

// hostFile reads golem.hcl alone, without a scroll.
func hostFile(path string, facts map[string]any) (Policy, HostSettings, error) {
	l := &loader{o: Options{HostPolicy: path}, s: &Scroll{Files: map[string]*hcl.File{}}, facts: ctyOf(facts), may: usual}
	l.learned, l.public = map[reading]bool{}, map[string]bool{}
	l.in = l.newScope(nil, "", "", "", nil)
	l.ctx = l.in.ctx
	policy, settings, err := l.hostFile()
	if err == nil && l.diags.HasErrors() {
		err = &Diagnostics{All: quieter(l.diags), Files: l.s.Files}
	}
	return policy, settings, err
}

// leadsNowhere says whether a file, or its directory, is a link to what is not there:
// somebody meant something by it.
func leadsNowhere(name string) bool {
	for _, p := range []string{name, filepath.Dir(name)} {
		_, err := os.Stat(p)
		if _, lerr := os.Lstat(p); lerr == nil && errors.Is(err, fs.ErrNotExist) {
			return true
		}
	}
	return false
}

// hostPolicy reads the host's own policy, which is validated as a scroll is. No file is no policy.
func (l *loader) hostPolicy() (Policy, error) {
	policy, _, err := l.hostFile()
	return policy, err
}

// hostBlocks and hostArguments are what golem.hcl may hold.
var (
	hostBlocks    = []string{"policy", "retention", "upgrade"}
	hostArguments = []string{"on_failure"}
)

func (l *loader) hostFile() (Policy, HostSettings, error) {
	var settings HostSettings
	if l.o.HostPolicy == "" {
		return BuiltinPolicy, settings, nil
	}
	q := DiskQuery{Op: DiskPolicy, Path: ExactText(l.o.HostPolicy)}
	look := l.o.HostDisk
	if look == nil {
		look = func(q DiskQuery) (DiskAnswer, error) { return q.answer(l.note) }
	}
	answer, err := look(q)
	if err != nil || !answer.Found {
		return BuiltinPolicy, settings, err
	}
	src, err := textOf("host policy", l.o.HostPolicy, answer.Data)
	if err != nil {
		return Policy{}, settings, err
	}
	src = unixLines(src)
	file, diags := parseFile(src, l.o.HostPolicy)
	l.s.Files[l.o.HostPolicy] = file
	l.diags = append(l.diags, diags...)
	body, ok := file.Body.(*hclsyntax.Body)
	if !ok || diags.HasErrors() {
		return BuiltinPolicy, settings, nil
	}
	const holds = "A host's golem.hcl holds policy, retention, upgrade and on_failure."
	// The host's file is nobody's scroll: no scroll's variables are seen in it.
	defer l.enter(l.in, &hcl.EvalContext{Variables: map[string]cty.Value{"host": l.facts}})()
	for _, name := range sortedAttrs(body) {
		if name == "on_failure" {
			settings.OnFailure = l.onFailure(body.Attributes[name])
			continue
		}
		l.fail("Unsupported argument", holds+didYouMean(name, hostArguments), body.Attributes[name].NameRange)
	}
	hasUpgrade := false
	for _, block := range body.Blocks {
		switch {
		case block.Type == "policy":
		case block.Type == "retention" && (settings.Retention != nil || settings.Upgrades > 0):
			l.fail("Duplicate retention", "A host has one retention block.", block.DefRange())
		case block.Type == "retention":
			settings.Retention, settings.Upgrades = l.retention(block)
		case block.Type == "upgrade" && hasUpgrade:
			l.fail("Duplicate upgrade", "A host has one upgrade block.", block.DefRange())
		case block.Type == "upgrade":
			settings.Upgrade, hasUpgrade = l.upgradeSettings(block), true
		case reserved[block.Type]:
			l.fail("Not available in this version", fmt.Sprintf("%q is reserved for a later golem.", block.Type), block.DefRange())
		default:
			l.fail("Unsupported block type", holds+didYouMean(block.Type, hostBlocks), block.DefRange())
		}
	}
	return l.policyOf(body, BuiltinPolicy), settings, nil
}

// onFailure reads the command that hears of a run that nobody watched.
func (l *loader) onFailure(attr *hclsyntax.Attribute) []string {
	value, ok := l.value(attr.Expr, l.ctx)
	if !ok || value.IsNull() {
		return nil
	}
	value, _ = value.UnmarkDeep()
	list, err := convert.Convert(value, cty.List(cty.String))
	if err != nil || list.LengthInt() == 0 || !list.IsWhollyKnown() {
		l.fail("Unsuitable value type", `on_failure is a list of a program and its arguments, like ["/usr/local/bin/tell", "ops"].`, attr.Expr.Range())
		return nil
	}
	var command []string
	for _, word := range list.AsValueSlice() {
		if word.IsNull() || strings.ContainsRune(word.AsString(), 0) {
			l.fail("Unsuitable value type", "An argument of on_failure is a text without NUL.", attr.Expr.Range())
			return nil
		}
		command = append(command, word.AsString())
	}
	return command
}

// retention reads which history may go by itself, and how many upgrades keep their originals. A block with only the latter keeps all
// history.
func (l *loader) retention(block *hclsyntax.Block) (_ *Retention, upgrades int) {
	l.noLabel(block, "A retention block has no label.")
	l.noBlocks(block.Body, "A retention block has no blocks in it.")
	r := &Retention{Revisions: defaultRevisions}
	for _, name := range sortedAttrs(block.Body) {
		attr := block.Body.Attributes[name]
		value, ok := l.value(attr.Expr, l.ctx)
		if !ok || value.IsNull() {
			continue
		}
		value, _ = value.UnmarkDeep()
		switch name {
		case "keep":
			age, ok := time.Duration(0), false
			if value.Type() == cty.String {
				age, ok = ParseAge(value.AsString())
			}
			if !ok || age < time.Hour {
				l.fail("Retention is not valid", `keep: it is an hour or longer, like "90d", "12w" or "720h".`, attr.Expr.Range())
			}
			r.Keep = age
		case "revisions":
			if gocty.FromCtyValue(value, &r.Revisions) != nil || r.Revisions < 1 {
				l.fail("Retention is not valid", "revisions: it is a whole number, 1 or more.", attr.Expr.Range())
			}
		case "upgrades":
			if gocty.FromCtyValue(value, &upgrades) != nil || upgrades < 1 {
				l.fail("Retention is not valid", "upgrades: it is a whole number, 1 or more.", attr.Expr.Range())
			}
		default:
			meant := insteadOf(name, []string{"keep", "revisions", "upgrades"})
			l.fail("Unsupported argument", fmt.Sprintf("A retention block has no argument %q.%s", name, meant), attr.NameRange)
		}
	}
	if len(block.Body.Attributes) == 1 && block.Body.Attributes["upgrades"] != nil {
		return nil, upgrades
	}
	if block.Body.Attributes["keep"] == nil {
		l.fail("Missing required argument", `A retention block says how long history stays: keep = "90d".`, block.DefRange())
	}
	return r, upgrades
}

// ParseAge reads a duration as a person writes it: also in days (30d) and weeks (4w).
func ParseAge(text string) (age time.Duration, ok bool) {
	for unit, hours := range map[string]int{"d": 24, "w": 7 * 24} {
		var n int
		if _, err := fmt.Sscanf(text, "%d"+unit, &n); err == nil && text == fmt.Sprintf("%d%s", n, unit) {
			return time.Duration(n*hours) * time.Hour, n >= 0 && n <= 100000
		}
	}
	age, err := time.ParseDuration(text)
	return age, err == nil && age >= 0
}
