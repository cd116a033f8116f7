package process

import (
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
	"golem/scrolls"
)

// unitSettings are the settings that systemd reads only in the section [Unit] (systemd.unit(5)). StartLimitBurst and a few
// others are not here, because it reads them in [Service], too.
var unitSettings = strings.Fields(`After AllowIsolate Before BindsTo CollectMode Conflicts DefaultDependencies Description Documentation
	FailureActionExitStatus IgnoreOnIsolate JobRunningTimeoutSec JobTimeoutAction JobTimeoutRebootArgument JobTimeoutSec JoinsNamespaceOf
	OnFailure OnFailureJobMode OnSuccess OnSuccessJobMode PartOf PropagatesReloadTo PropagatesStopTo RefuseManualStart RefuseManualStop
	ReloadPropagatedFrom Requires RequiresMountsFor Requisite SourcePath StartLimitIntervalSec StopPropagatedFrom StopWhenUnneeded
	SuccessAction SuccessActionExitStatus SurviveFinalKillSignal Upholds Wants WantsMountsFor`)

// isUnitSetting reports whether a setting belongs in the section [Unit].
func isUnitSetting(name string) bool {
	return slices.Contains(unitSettings, name) || isCondition(name)
}

// isCondition reports whether systemd tests a setting before it starts the unit.
func isCondition(name string) bool {
	return strings.HasPrefix(name, "Condition") || strings.HasPrefix(name, "Assert")
}

// fullNames returns the units' names with their suffixes.
func fullNames(names []string) (full []string) {
	for _, name := range names {
		full = append(full, systemd.FullName(name))
	}
	return full
}

// unitSection writes the section [Unit] of a process's service.
func unitSection(b *strings.Builder, args arguments) {
	b.WriteString("[Unit]\n")
	if args.settings["Description"] == nil {
		fmt.Fprintf(b, "Description=%s, a process of golem\n", systemd.Literal(args.name))
	}
	required := fullNames(args.requires)
	if len(required) > 0 {
		fmt.Fprintf(b, "Requires=%s\n", strings.Join(required, " "))
	}
	// Requires alone would start both units at once.
	if after := slices.Compact(slices.Sorted(slices.Values(append(fullNames(args.after), required...)))); len(after) > 0 {
		fmt.Fprintf(b, "After=%s\n", strings.Join(after, " "))
	}
	settingLines(b, args.settings, isUnitSetting)
}

// settingLines writes the settings that the filter selects, sorted by name.
func settingLines(b *strings.Builder, settings map[string]any, which func(name string) bool) {
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		if !which(name) {
			continue
		}
		for _, value := range settingValues(settings[name]) {
			fmt.Fprintf(b, "%s=%s\n", name, value)
		}
	}
}

// checkPlace validates the arguments dir, after and requires.
func checkPlace(args arguments) []scrolls.Problem {
	var problems port.Problems
	dir := args.dir
	isClean := path.IsAbs(dir) && path.Clean(dir) == dir && strings.TrimSpace(dir) == dir
	if args.hasDir && !isClean {
		problems.Addf("dir", "Path is not absolute", "%q must be a clean path from the root, like \"/srv/app\".", dir)
	}
	for _, name := range args.after {
		problems = append(problems, systemd.CheckName("after", name)...)
	}
	for _, name := range args.requires {
		problems = append(problems, systemd.CheckName("requires", name)...)
	}
	return problems
}

// startedAlong returns the required units that do not run, and that systemd will start with the process.
func startedAlong(ctx context.Context, w *port.World, args arguments) ([]string, error) {
	var along []string
	for _, name := range fullNames(args.requires) {
		u, err := systemd.Find(ctx, w, name)
		if err != nil {
			return nil, err
		}
		managed := w.InForce(scrolls.MakeKey("service", name)) != nil || w.InForce(scrolls.MakeKey("process", strings.TrimSuffix(name, ".service"))) != nil
		if u.Known() && !isUp(u.Active) && !managed {
			along = append(along, name)
		}
	}
	return along, nil
}
