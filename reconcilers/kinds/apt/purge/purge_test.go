package purge

import (
	"errors"
	"testing"
)

func TestAPackageIsPurgedOnlyIfThatIsSafeOrRequested(t *testing.T) {
	handwritten, unreadable := Script{Handwritten: true}, Script{Err: errors.New("denied")}
	for name, c := range map[string]struct {
		p      Package
		action Action
		reason Reason
	}{
		"configuration from before golem stays, whatever the glyph says": {
			Package{Mode: Always, Recorded: true, HadConfiguration: true}, Remove, HadConfiguration,
		},
		"a successor keeps its files, whatever the glyph says": {
			Package{Mode: Always, Recorded: true, Successor: Successor{Name: "app2"}}, Remove, "app2 took its place, and keeps its files",
		},
		"in doubt of a successor it is only removed": {
			Package{Mode: Always, Successor: Successor{Err: errors.New("denied")}}, Remove, UnknownSuccessor + ": denied",
		},
		"false never purges":                  {Package{Mode: Never, Recorded: true}, Remove, Forbidden},
		"false is the reason, and not data":   {Package{Mode: Never, Recorded: true, HoldsData: true}, Remove, Forbidden},
		"auto purges a recorded package":      {Package{Mode: Auto, Recorded: true, Script: handwritten}, Purge, ""},
		"unset is auto":                       {Package{Recorded: true, Script: unreadable}, Purge, ""},
		"auto leaves data":                    {Package{Mode: Auto, Recorded: true, HoldsData: true}, Remove, HoldsData},
		"data counts in a record with gaps":   {Package{Mode: Auto, HoldsData: true}, Remove, HoldsData},
		"true saves data":                     {Package{Mode: Always, Recorded: true, HoldsData: true}, PurgeWithBackup, ""},
		"true needs no backup without data":   {Package{Mode: Always, Recorded: true}, Purge, ""},
		"true runs any script":                {Package{Mode: Always, Script: handwritten}, Purge, ""},
		"auto runs a generated script":        {Package{Mode: Auto}, Purge, ""},
		"auto runs no handwritten script":     {Package{Mode: Auto, Script: handwritten}, Remove, RiskyScript},
		"auto runs no script that is unknown": {Package{Mode: Auto, Script: unreadable}, Remove, "its removal script cannot be read: denied"},
	} {
		if action, reason := Decide(c.p); action != c.action || reason != c.reason {
			t.Errorf("%s: got %d, %q; want %d, %q", name, action, reason, c.action, c.reason)
		}
	}
}

func TestConflictingPurgeModesAreResolvedByPrecedence(t *testing.T) {
	for name, c := range map[string]struct{ got, want Mode }{
		"installed: true wins":                    {OfInstalled([]Mode{Always, Never}), Always},
		"installed: false wins over auto":         {OfInstalled([]Mode{Never, Auto}), Never},
		"installed: auto is stored as nothing":    {OfInstalled([]Mode{Auto}), Unset},
		"undeclared: the last key wins":           {OfUndeclared([]Mode{Always, Never}), Never},
		"undeclared: also the other way round":    {OfUndeclared([]Mode{Never, Always, Auto}), Always},
		"undeclared: without a wish":              {OfUndeclared(nil), Auto},
		"dependency: false wins":                  {OfDependency(true, Always, []Mode{Always, Never}), Never},
		"dependency: true needs all":              {OfDependency(true, Always, []Mode{Always, Auto}), Auto},
		"dependency: all say true":                {OfDependency(true, Never, []Mode{Always, Always}), Always},
		"dependency: an old true takes no data":   {OfDependency(true, Always, nil), Auto},
		"dependency: an old false holds":          {OfDependency(true, Never, nil), Never},
		"dependency: unrecorded, as installed":    {OfDependency(false, Always, []Mode{Never}), Always},
		"absent: a found package is only removed": {OfAbsent(false, []Mode{Always}), Never},
		"absent: false holds":                     {OfAbsent(true, []Mode{Always, Never}), Never},
		"absent: true takes no data":              {OfAbsent(true, []Mode{Always}), Auto},
		"failed install: a harmless purge runs":   {OfFailedInstall(Unset, true), Always},
		"failed install: false holds":             {OfFailedInstall(Never, true), Never},
		"failed install: else the script decides": {OfFailedInstall(Unset, false), Unset},
	} {
		if c.got != c.want {
			t.Errorf("%s: got %q, want %q", name, c.got, c.want)
		}
	}
}
