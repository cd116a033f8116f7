package configtest

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/system/dpkg"
)

// PAM has no test of its own. This file follows its parser, libpam/pam_handlers.c.

var (
	pamTypes    = strings.Fields("auth account password session")
	pamControls = strings.Fields("required requisite sufficient optional include substack")
	pamActions  = strings.Fields("ignore ok done bad die reset")
	pamResults  = strings.Fields(`success open_err symbol_err service_err system_err buf_err perm_denied auth_err
		cred_insufficient authinfo_unavail user_unknown maxtries new_authtok_reqd acct_expired session_err cred_unavail
		cred_expired cred_err no_module_data conv_err authtok_err authtok_recover_err authtok_lock_busy
		authtok_disable_aging try_again ignore abort authtok_expired module_unknown bad_item conv_again incomplete default`)

	// pamToken matches a word, or any text in brackets. A bracket that is not closed takes the rest of the rule.
	pamToken     = pattern.Of(`\[[^\]]*\]?|[^ \t]+`)
	spacedEquals = pattern.Of(`\s*=\s*`)
	// notPAMService matches the files in pam.d that no program asks for, like backups.
	notPAMService = pattern.Of(`^(README|\.)|(~|\.(bak|old|orig|save|disabled|md|txt|conf|sh|allow|deny|(dpkg|ucf|pam)-\w+))$`)
)

// pamFault returns the first rule of a file in pam.d that PAM cannot parse.
func pamFault(_ context.Context, h *host.Host, text string) (lineFault, error) {
	rule := ""
	for i, line := range strings.Split(text, "\n") {
		line, _, hasComment := strings.Cut(line, "#")
		line = strings.Trim(line, " \t")
		if strings.Trim(rule+line, " \t") == "" {
			continue
		}
		if line == "" {
			endsRule, err := emptyLineEndsPAMRule(h)
			if err != nil {
				return lineFault{}, err
			}
			if !endsRule {
				continue
			}
		}
		if start, continues := strings.CutSuffix(line, `\`); continues && !hasComment {
			rule += start + " "
			continue
		}
		if fault := pamRuleFault(pamToken().FindAllString(rule+line, -1)); fault.problem != "" {
			fault.line = i + 1
			return fault, nil
		}
		rule = ""
	}
	return lineFault{}, nil
}

// emptyLineEndsPAMRule reports whether the host's PAM ends a continued rule at an empty line or a comment.
// The PAM of Debian 12 skips such a line.
func emptyLineEndsPAMRule(h *host.Host) (bool, error) {
	installed, err := dpkg.ReadInventory(h)
	pam := installed["libpam0g"]
	return pam != nil && dpkg.CompareVersions(pam.Version, "1.6.0") >= 0, err
}

func pamRuleFault(words []string) lineFault {
	switch ruleType := strings.ToLower(strings.TrimPrefix(words[0], "-")); {
	case ruleType == "@include" && len(words) < 2:
		return lineFault{problem: "@include names no file"}
	case ruleType == "@include":
		return lineFault{}
	case !slices.Contains(pamTypes, ruleType):
		return lineFault{problem: "unknown type", word: words[0], advice: oneOf(pamTypes)}
	case len(words) < 3:
		return lineFault{problem: "a rule needs a type, a control and a module"}
	}
	control := strings.Trim(words[1], "[]")
	if slices.Contains(pamControls, strings.ToLower(control)) {
		return lineFault{}
	}
	for pair := range strings.FieldsSeq(spacedEquals().ReplaceAllString(control, "=")) {
		result, action, isPair := strings.Cut(pair, "=")
		jump, _ := strconv.Atoi(action) // 0 for a word
		switch {
		case !isPair:
			return lineFault{problem: "unknown control", word: pair, advice: oneOf(pamControls)}
		case !slices.Contains(pamResults, result):
			return lineFault{problem: "unknown return value", word: result, advice: "see pam.conf(5)"}
		case jump <= 0 && !slices.Contains(pamActions, action):
			return lineFault{problem: "unknown action", word: action, advice: oneOf(pamActions) + ", or a number above 0"}
		}
	}
	return lineFault{}
}

func oneOf(words []string) string { return "write one of " + strings.Join(words, ", ") }
