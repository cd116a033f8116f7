package scrolls

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"
	"github.com/zclconf/go-cty/cty/gocty"
)

// A policySetting is one argument of a policy. Its set function stores the value, and returns an error message or "".
type policySetting struct {
	typ cty.Type
	set func(p *Policy, v cty.Value) string
}

// The arguments of a policy block, and of the retry block in it.
var (
	policySettings = map[string]policySetting{
		"on_exhaust": {cty.String, func(p *Policy, v cty.Value) string {
			p.OnExhaust = v.AsString()
			if p.OnExhaust != "rollback" && p.OnExhaust != "keep" {
				return `it is "rollback" or "keep"`
			}
			return ""
		}},
		"on_worse": {cty.String, func(p *Policy, v cty.Value) string {
			p.OnWorse = v.AsString()
			if !slices.Contains([]string{"rollback", "report", "ignore"}, p.OnWorse) {
				return `it is "rollback", "report" or "ignore"`
			}
			return ""
		}},
		"ignore_checks": {cty.List(cty.String), setIgnoredChecks},
		"timeout":       {cty.String, durationSetter(func(p *Policy) *time.Duration { return &p.Timeout }, true)},
		"stays_up": {cty.String, func(p *Policy, v cty.Value) string {
			why := durationSetter(func(p *Policy) *time.Duration { return &p.StaysUp }, false)(p, v)
			if why == "" && p.StaysUp == 0 {
				p.StaysUp = -1
			}
			return why
		}},
		"max_removes": {cty.Number, func(p *Policy, v cty.Value) string {
			if gocty.FromCtyValue(v, &p.MaxRemoves) != nil || p.MaxRemoves < 0 {
				return "it is a whole number, 0 or more"
			}
			return ""
		}},
	}
	retrySettings = map[string]policySetting{
		"max_attempts": {cty.Number, func(p *Policy, v cty.Value) string {
			if gocty.FromCtyValue(v, &p.Retry.MaxAttempts) != nil || p.Retry.MaxAttempts < 1 {
				return "it is a whole number, 1 or more: the first try counts"
			}
			return ""
		}},
		"base_delay":  {cty.String, durationSetter(func(p *Policy) *time.Duration { return &p.Retry.BaseDelay }, false)},
		"max_delay":   {cty.String, durationSetter(func(p *Policy) *time.Duration { return &p.Retry.MaxDelay }, false)},
		"max_elapsed": {cty.String, durationSetter(func(p *Policy) *time.Duration { return &p.Retry.MaxElapsed }, false)},
		"backoff_multiplier": {cty.Number, func(p *Policy, v cty.Value) string {
			if gocty.FromCtyValue(v, &p.Retry.BackoffMultiplier) != nil || p.Retry.BackoffMultiplier < 1 {
				return "it is a number, 1 or more"
			}
			return ""
		}},
		"jitter_fraction": {cty.Number, func(p *Policy, v cty.Value) string {
			if gocty.FromCtyValue(v, &p.Retry.JitterFraction) != nil || p.Retry.JitterFraction < 0 || p.Retry.JitterFraction > 1 {
				return "it is a number from 0 to 1"
			}
			return ""
		}},
	}
)

// setIgnoredChecks reads ignore_checks. It refuses a pattern that no check can match.
func setIgnoredChecks(p *Policy, v cty.Value) string {
	var patterns []string
	if gocty.FromCtyValue(v, &patterns) != nil {
		return `it is a list of patterns, like ["unit:backup-*"]`
	}
	for _, pattern := range patterns {
		start, _, isWild := strings.Cut(strings.NewReplacer("?", "*", "[", "*").Replace(pattern), "*")
		canMatch := func(name string) bool {
			isOfFamily := strings.HasSuffix(name, ":") && strings.HasPrefix(start, name)
			coversName := isWild && strings.HasPrefix(name, start)
			return pattern == name || isOfFamily || coversName
		}
		names := []string{"unit:", "start:", "config:", "certificate:", "effect:", "log:", "container:", "compose:", "check:", "dpkg", "ca-bundle", "logins"}
		if strings.ContainsFunc(pattern, unicode.IsSpace) || !slices.ContainsFunc(names, canMatch) {
			return "each pattern names checks: unit:NAME, start:NAME, config:PROGRAM, certificate:DOMAIN, effect:UNIT, effect:PATH, " +
				"log:UNIT, container:NAME, compose:NAME, check:LEAF, dpkg, ca-bundle or logins"
		}
	}
	p.IgnoreChecks = strings.Join(patterns, "\n")
	return ""
}

// A policyReader reads policy blocks, and the host's golem.hcl.
type policyReader struct {
	opts  *Options
	log   *problemLog
	files *sourceFiles
	exprs *evaluator

	byPath map[string]Policy // Scroll.Policies
}

func newPolicyReader(e *evaluator) *policyReader {
	return &policyReader{opts: e.opts, log: e.log, files: e.files, exprs: e, byPath: map[string]Policy{}}
}

// readScrollPolicy records and returns the policy of the scroll at path, which is "" for the root.
func (r *policyReader) readScrollPolicy(body *hclsyntax.Body, path string, outer Policy) (policy Policy) {
	switch {
	case path == "":
		policy = r.policyOf(body, outer)
	case body == r.exprs.module.body: // ignore the run-wide settings of an included module
		policy = r.policyOf(body, outer)
		policy.OnWorse = outer.OnWorse
		policy.IgnoreChecks, _ = innerPatterns(policy, outer)
	default:
		policy = r.innerPolicyOf(body, outer)
	}
	r.byPath[path] = policy
	return policy
}

// innerPatterns returns the ignore_checks of a nested scroll or a module: the inherited patterns, and its own for effects. Any other
// pattern holds for the whole run, and hasRunWide reports whether the policy adds one.
func innerPatterns(own, inherited Policy) (joined string, hasRunWide bool) {
	patterns := inherited.IgnoredChecks()
	for _, pattern := range own.IgnoredChecks() {
		switch {
		case slices.Contains(patterns, pattern):
		case strings.HasPrefix(pattern, "effect:"):
			patterns = append(patterns, pattern)
		default:
			hasRunWide = true
		}
	}
	return strings.Join(patterns, "\n"), hasRunWide
}

// innerPolicyOf is policyOf for a nested scroll. It rejects changes to the run-wide on_worse and ignore_checks.
func (r *policyReader) innerPolicyOf(body *hclsyntax.Body, inherited Policy) Policy {
	policy := r.policyOf(body, inherited)
	var hasRunWide bool
	policy.IgnoreChecks, hasRunWide = innerPatterns(policy, inherited)
	differs := map[string]bool{"on_worse": policy.OnWorse != inherited.OnWorse, "ignore_checks": hasRunWide}
	for _, block := range body.Blocks {
		if block.Type != "policy" {
			continue
		}
		for _, name := range sortedAttrs(block.Body) {
			if differs[name] {
				r.log.fail("Policy is not valid", name+" holds for the whole run. Move it to the policy of the outermost scroll, or of the host.",
					block.Body.Attributes[name].NameRange)
			}
		}
	}
	return policy
}

// durationSetter returns the setter for a duration. If positive is set, the duration must be at least a millisecond.
func durationSetter(at func(*Policy) *time.Duration, positive bool) func(*Policy, cty.Value) string {
	return func(p *Policy, v cty.Value) string {
		d, err := time.ParseDuration(v.AsString())
		switch {
		case err != nil:
			return `it is a duration in quotes, like "200ms", "30s" or "10m"`
		case d < 0:
			return "it must not be negative"
		case positive && d < time.Millisecond:
			return "it must be 1ms or longer"
		}
		*at(p) = d
		return ""
	}
}

// policyOf returns the inherited policy, overridden by the settings in body's policy block.
func (r *policyReader) policyOf(body *hclsyntax.Body, inherited Policy) Policy {
	policy := inherited
	var first *hclsyntax.Block
	for _, block := range body.Blocks {
		if block.Type != "policy" {
			continue
		}
		if first != nil {
			r.log.failConflict(block.DefRange(), first.DefRange(), "Duplicate policy", "A scroll has one policy block. Merge the two blocks.")
			continue
		}
		first = block
		r.readPolicy(block, &policy)
	}
	return policy
}

func (r *policyReader) readPolicy(block *hclsyntax.Block, policy *Policy) {
	r.log.rejectLabels(block, "A policy block has no label.")
	r.readSettings(block.Body, "policy", policySettings, policy)
	var first *hclsyntax.Block
	for _, inner := range block.Body.Blocks {
		if inner.Type != "retry" {
			r.log.fail("Unsupported block type", fmt.Sprintf("A policy has no block %q.%s", inner.Type, didYouMean(inner.Type, []string{"retry"})), inner.DefRange())
			continue
		}
		r.log.rejectLabels(inner, "A retry block has no label.")
		if first != nil {
			r.log.failConflict(inner.DefRange(), first.DefRange(), "Duplicate retry", "A policy has one retry block. Merge the two blocks.")
			continue
		}
		first, policy.SetsRetry = inner, true
		before := len(r.log.diags)
		r.readSettings(inner.Body, "retry", retrySettings, policy)
		base, most := inner.Body.Attributes["base_delay"], inner.Body.Attributes["max_delay"]
		setsBothDelays := base != nil && most != nil && len(r.log.diags) == before
		if retry := policy.Retry; setsBothDelays && retry.BaseDelay > retry.MaxDelay {
			r.log.fail("Policy is not valid", fmt.Sprintf("base_delay: it is longer than max_delay: %s, and %s.", retry.BaseDelay, retry.MaxDelay), base.Expr.Range())
		}
		r.log.rejectBlocks(inner.Body, "A retry block has no blocks in it.")
	}
}

func (r *policyReader) readSettings(body *hclsyntax.Body, where string, knobs map[string]policySetting, policy *Policy) {
	for _, name := range sortedAttrs(body) {
		attr := body.Attributes[name]
		k, ok := knobs[name]
		if !ok {
			r.log.fail("Unsupported argument", fmt.Sprintf("A %s block has no argument %q.%s", where, name, suggestArgument(name, slices.Collect(maps.Keys(knobs)))), attr.NameRange)
			continue
		}
		value, ok := r.exprs.eval(attr.Expr, r.exprs.ctx)
		if !ok || value.IsNull() {
			continue
		}
		if !value.IsWhollyKnown() {
			if why := r.exprs.readErrorsFor(attr.Expr); r.opts.Read != nil {
				r.log.fail("Data cannot be read", strings.Join(why, "; "), attr.Expr.Range())
			}
			continue
		}
		value, _ = value.UnmarkDeep()
		typed, err := convert.Convert(value, k.typ)
		if err == nil && k.typ == cty.String && value.Type() != cty.String {
			err = errors.New("not a string")
		}
		why := ""
		if err == nil {
			why = k.set(policy, typed)
		} else {
			why = k.set(&Policy{}, invalidValue(k.typ))
		}
		if err != nil && why == "" {
			why = "it is a " + k.typ.FriendlyName()
		}
		if why != "" {
			r.log.fail("Policy is not valid", fmt.Sprintf("%s: %s.", name, why), attr.Expr.Range())
		}
	}
}

// invalidValue returns a value that every setting rejects. It is used to get a setting's error message.
func invalidValue(t cty.Type) cty.Value {
	if t == cty.String {
		return cty.StringVal("")
	}
	return cty.NumberIntVal(-1)
}
