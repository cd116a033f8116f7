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

// HostSettings are the settings in a host's golem.hcl, other than its policy.
type HostSettings struct {
	Retention *Retention // nil: the journal keeps all of its history
	Upgrades  int        // how many upgrades keep their backups; 0 means DefaultUpgrades
	OnFailure []string   // command and arguments to run when an unattended run fails; may be nil
	Upgrade   UpgradeSettings
}

// Retention controls which revisions golem deletes from the journal automatically.
type Retention struct {
	Keep      time.Duration // revisions younger than this are kept
	Revisions int           // number of revisions kept for each scroll, regardless of age
}

// DefaultUpgrades is the number of upgrades that keep their backups, unless a retention block sets it.
const DefaultUpgrades = 3

const defaultRevisions = 50

// HostPolicy reads the policy in the host's golem.hcl, for commands that run without a scroll. It returns it under the
// key "", as in Scroll.Policies. Errors in the file are returned as *Diagnostics.
func HostPolicy(path string, facts map[string]any) (map[string]Policy, error) {
	policy, _, err := loadHostFile(Options{HostPolicy: path, Facts: facts})
	if err != nil {
		return nil, err
	}
	return map[string]Policy{"": policy}, nil
}

// ReadHostSettings reads the HostSettings from the host's golem.hcl. Errors in the file are returned as *Diagnostics.
func ReadHostSettings(path string, facts map[string]any) (HostSettings, error) {
	_, settings, err := loadHostFile(Options{HostPolicy: path, Facts: facts})
	return settings, err
}

// HostFile is the path of a host's golem.hcl.
const HostFile = "/etc/golem/golem.hcl"

// CheckHostFile returns the error that golem would have with a text as the host's golem.hcl, or nil.
func CheckHostFile(text string, facts map[string]any) error {
	read := func(DiskQuery) (DiskAnswer, error) { return DiskAnswer{Found: true, Data: []byte(text)}, nil }
	_, _, err := loadHostFile(Options{HostPolicy: HostFile, Facts: facts, HostDisk: read})
	return err
}

// loadHostFile reads golem.hcl alone, without a scroll.
func loadHostFile(o Options) (Policy, HostSettings, error) {
	e := newEvaluator(&o, nil)
	e.enterRoot("", nil)
	policy, settings, err := newPolicyReader(e).readHostFile()
	if err == nil && e.log.diags.HasErrors() {
		err = e.log.report(e.files.byName)
	}
	return policy, settings, err
}

// isDanglingLink reports whether a file or its directory is a broken symbolic link. Callers treat that as an error, not
// as a missing optional file.
func isDanglingLink(name string) bool {
	for _, p := range []string{name, filepath.Dir(name)} {
		_, err := os.Stat(p)
		if _, lerr := os.Lstat(p); lerr == nil && errors.Is(err, fs.ErrNotExist) {
			return true
		}
	}
	return false
}

// readHostPolicy reads and validates the host's policy. It returns BuiltinPolicy if the host has no golem.hcl.
func (r *policyReader) readHostPolicy() (Policy, error) {
	policy, _, err := r.readHostFile()
	return policy, err
}

// The blocks and arguments allowed in golem.hcl.
var (
	hostBlocks    = []string{"policy", "retention", "upgrade"}
	hostArguments = []string{"on_failure"}
)

func (r *policyReader) readHostFile() (Policy, HostSettings, error) {
	var settings HostSettings
	if r.opts.HostPolicy == "" {
		return BuiltinPolicy, settings, nil
	}
	q := DiskQuery{Op: DiskPolicy, Path: ExactText(r.opts.HostPolicy)}
	look := r.opts.HostDisk
	if look == nil {
		look = func(q DiskQuery) (DiskAnswer, error) { return q.answer(r.files.trackPath) }
	}
	answer, err := look(q)
	if err != nil || !answer.Found {
		return BuiltinPolicy, settings, err
	}
	src, err := decodeSource("host policy", r.opts.HostPolicy, answer.Data)
	if err != nil {
		return Policy{}, settings, err
	}
	src = toUnixNewlines(src)
	file, diags := parseFile(src, r.opts.HostPolicy)
	r.files.byName[r.opts.HostPolicy] = file
	r.log.diags = append(r.log.diags, diags...)
	body, ok := file.Body.(*hclsyntax.Body)
	if !ok || diags.HasErrors() {
		return BuiltinPolicy, settings, nil
	}
	const holds = "A host's golem.hcl holds policy, retention, upgrade and on_failure."
	// golem.hcl can use the host's facts, but not the scroll's variables.
	defer r.exprs.enterScope(r.exprs.module, &hcl.EvalContext{Variables: map[string]cty.Value{"host": r.exprs.facts}})()
	for _, name := range sortedAttrs(body) {
		if name == "on_failure" {
			settings.OnFailure = r.readOnFailure(body.Attributes[name])
			continue
		}
		r.log.fail("Unsupported argument", holds+didYouMean(name, hostArguments), body.Attributes[name].NameRange)
	}
	hasUpgrade := false
	for _, block := range body.Blocks {
		switch {
		case block.Type == "policy":
		case block.Type == "retention" && (settings.Retention != nil || settings.Upgrades > 0):
			r.log.fail("Duplicate retention", "A host has one retention block.", block.DefRange())
		case block.Type == "retention":
			settings.Retention, settings.Upgrades = r.readRetention(block)
		case block.Type == "upgrade" && hasUpgrade:
			r.log.fail("Duplicate upgrade", "A host has one upgrade block.", block.DefRange())
		case block.Type == "upgrade":
			settings.Upgrade, hasUpgrade = r.readUpgradeSettings(block), true
		case reservedBlocks[block.Type]:
			r.log.fail("Not available in this version", fmt.Sprintf("%q is reserved for a later golem.", block.Type), block.DefRange())
		default:
			r.log.fail("Unsupported block type", holds+didYouMean(block.Type, hostBlocks), block.DefRange())
		}
	}
	return r.policyOf(body, BuiltinPolicy), settings, nil
}

// readOnFailure reads the command that golem runs when an unattended run fails.
func (r *policyReader) readOnFailure(attr *hclsyntax.Attribute) []string {
	value, ok := r.exprs.eval(attr.Expr, r.exprs.ctx)
	if !ok || value.IsNull() {
		return nil
	}
	value, _ = value.UnmarkDeep()
	list, err := convert.Convert(value, cty.List(cty.String))
	if err != nil || list.LengthInt() == 0 || !list.IsWhollyKnown() {
		r.log.fail("Unsuitable value type", `on_failure is a list of a program and its arguments, like ["/usr/local/bin/tell", "ops"].`, attr.Expr.Range())
		return nil
	}
	var command []string
	for _, word := range list.AsValueSlice() {
		if word.IsNull() || strings.ContainsRune(word.AsString(), 0) {
			r.log.fail("Unsuitable value type", "An argument of on_failure is a text without NUL.", attr.Expr.Range())
			return nil
		}
		command = append(command, word.AsString())
	}
	return command
}

// readRetention reads a retention block. If the block sets only upgrades, the Retention is nil, and all history is
// kept.
func (r *policyReader) readRetention(block *hclsyntax.Block) (_ *Retention, upgrades int) {
	r.log.rejectLabels(block, "A retention block has no label.")
	r.log.rejectBlocks(block.Body, "A retention block has no blocks in it.")
	retention := &Retention{Revisions: defaultRevisions}
	for _, name := range sortedAttrs(block.Body) {
		attr := block.Body.Attributes[name]
		value, ok := r.exprs.eval(attr.Expr, r.exprs.ctx)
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
				r.log.fail("Retention is not valid", `keep: it is an hour or longer, like "90d", "12w" or "720h".`, attr.Expr.Range())
			}
			retention.Keep = age
		case "revisions":
			if gocty.FromCtyValue(value, &retention.Revisions) != nil || retention.Revisions < 1 {
				r.log.fail("Retention is not valid", "revisions: it is a whole number, 1 or more.", attr.Expr.Range())
			}
		case "upgrades":
			if gocty.FromCtyValue(value, &upgrades) != nil || upgrades < 1 {
				r.log.fail("Retention is not valid", "upgrades: it is a whole number, 1 or more.", attr.Expr.Range())
			}
		default:
			meant := suggestArgument(name, []string{"keep", "revisions", "upgrades"})
			r.log.fail("Unsupported argument", fmt.Sprintf("A retention block has no argument %q.%s", name, meant), attr.NameRange)
		}
	}
	if len(block.Body.Attributes) == 1 && block.Body.Attributes["upgrades"] != nil {
		return nil, upgrades
	}
	if block.Body.Attributes["keep"] == nil {
		r.log.fail("Missing required argument", `A retention block says how long history stays: keep = "90d".`, block.DefRange())
	}
	return retention, upgrades
}

// ParseAge is like time.ParseDuration, but also accepts days (30d) and weeks (4w), and rejects negative durations.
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
