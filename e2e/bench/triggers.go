package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

const (
	triggerCount    = 100
	filesPerTrigger = 100
)

// triggersTable compares the processor time of a first plan with triggers by path, and with the same triggers by keys.
func triggersTable(golem string) (_ string, err error) {
	const rounds, most = 7, 1.1
	dir, err := os.MkdirTemp("", "golem-bench")
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	root := filepath.Join(dir, "root")
	if err := writeUnits(root); err != nil {
		return "", err
	}
	var took [2]runs
	for range rounds {
		for i, trigger := range []string{"/srv/d%d", "file:/srv/d%d/*"} {
			scroll := filepath.Join(dir, "web.hcl")
			if err := os.WriteFile(scroll, []byte(scrollWithTriggers(trigger)), 0o644); err != nil {
				return "", err
			}
			r, err := timed(nil, golem, "--root", root, "--state", filepath.Join(dir, "planroom.db"), "plan", scroll)
			if err != nil {
				return "", err
			}
			took[i] = append(took[i], r)
		}
	}
	paths, keys := took[0].cpu(), took[1].cpu()
	what := fmt.Sprintf("a plan of 10,000 files with 100 triggers, by path / by keys (%.0f ms / %.0f ms)", paths, keys)
	return goalsText([]goal{{what: what, is: paths / keys, most: most}}), nil
}

// writeUnits creates a file tree with a service for each trigger.
func writeUnits(root string) error {
	units := filepath.Join(root, "etc/systemd/system")
	err := os.MkdirAll(units, 0o755)
	for i := 0; i < triggerCount && err == nil; i++ {
		err = os.WriteFile(fmt.Sprintf("%s/s%d.service", units, i), []byte("[Service]\nExecStart=/bin/true\nExecReload=/bin/true\n"), 0o644)
	}
	return err
}

// scrollWithTriggers returns directories of files, each with a service to reload. trigger is a format for the directory's number.
func scrollWithTriggers(trigger string) string {
	var text strings.Builder
	for i := range triggerCount {
		text.WriteString(numbered(fmt.Sprintf("file \"/srv/d%d/f%%d\" { content = \"a\" }\n", i), filesPerTrigger))
		fmt.Fprintf(&text, "service \"s%d\" { reload_on = [%q] }\n", i, fmt.Sprintf(trigger, i))
	}
	return text.String()
}
