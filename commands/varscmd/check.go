package varscmd

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"golem/commands/command"
	"golem/commands/ui"
	"golem/internal/phrases"
	"golem/plan"
	"golem/scrolls/agefile"
)

// check names each file whose recipients are not, or may not be, those of its recipients.txt.
func (r *rekeying) check(u *ui.UI) error {
	var findings []string
	for _, f := range r.files {
		header, err := agefile.ReadHeader(f.name, f.content)
		if err != nil {
			return err
		}
		if why := describeMismatch(header, f.recipients, r.keys.Keys); why != "" {
			findings = append(findings, f.name+": "+why+".")
		}
	}
	if len(findings) == 0 {
		return u.PrintSentence(fmt.Sprintf("%s the recipients of %s.", plan.Count(len(r.files), "file has", "files have"), recipientsFile))
	}
	var printErr error
	for _, finding := range findings {
		printErr = errors.Join(printErr, u.PrintSentence(finding))
	}
	_ = u.WarnIfPrintFailed(printErr) // always nil
	u.PrintError(phrases.WithHint("check recipients: "+plan.Count(len(findings), "file needs", "files need")+" a rekey",
		"run this command without --check; if a reader has left, also replace the secrets"))
	return command.ExitPartial
}

// describeMismatch returns how a file's keys differ from r, or "" if they are certainly the same.
func describeMismatch(header *agefile.Header, r *agefile.Recipients, own agefile.Keys) string {
	var reasons, deniedLines []string
	isUnknown := false
	for _, key := range r.All {
		switch header.AccessOf(key, own) {
		case agefile.Denied:
			deniedLines = append(deniedLines, strconv.Itoa(key.Line))
		case agefile.Unknown:
			isUnknown = true
		}
	}
	if others := header.CountOthers(r, own); others > 0 {
		reasons = append(reasons, fmt.Sprintf("%s not in %s can read it", plan.Count(others, "key that is", "keys that are"), r.Path))
	}
	if len(deniedLines) > 0 {
		which := "the key in line"
		if len(deniedLines) > 1 {
			which = "the keys in lines"
		}
		reasons = append(reasons, fmt.Sprintf("%s %s of %s cannot read it", which, phrases.AndList(deniedLines), r.Path))
	}
	if len(reasons) == 0 && isUnknown {
		return "golem has not encrypted it, so it cannot tell who can read it"
	}
	return strings.Join(reasons, ", and ")
}
