package fleet

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"

	"golem/plan"
)

// This file saves the plans of this machine's several scrolls, in the format of planfile.go.

// A LocalPlan is the plan of one of this machine's scrolls.
type LocalPlan struct {
	Scroll   string
	File     string   // an ordinary plan file
	WaitsFor []string // if set, the scroll has no plan, and File means nothing
}

// CheckPlanPath fails if golem cannot save a plan at path, or would replace something other than a plan.
func CheckPlanPath(path string) error {
	if st, err := os.Lstat(path); err == nil && !(st.Mode().IsRegular() && plan.IsSaved(path)) {
		return fmt.Errorf("save the plan to %s: something else is there already, and stays", path)
	}
	if _, err := os.Stat(filepath.Dir(path)); err != nil {
		return fmt.Errorf("save the plan to %s: %w", path, errors.Unwrap(err))
	}
	return nil
}

// WriteLocalPlans writes one file with the plans of a host's scrolls.
func WriteLocalPlans(path, hostname string, plans []LocalPlan) error {
	hosts := convertEach(plans, func(p LocalPlan) savedHost {
		return savedHost{Name: hostname, Scroll: p.Scroll, WaitsFor: p.WaitsFor, IsLocal: true}
	})
	if err := writePlanFile(path, hosts, convertEach(plans, func(p LocalPlan) string { return p.File })); err != nil {
		return fmt.Errorf("save the plan to %s: %w", path, err)
	}
	return nil
}

// IsLocal reports whether WriteLocalPlans wrote the file.
func (f *PlanFile) IsLocal() bool { return len(f.hosts) > 0 && f.hosts[0].IsLocal }

// Extract copies the plans into dir, and lists them.
func (f *PlanFile) Extract(dir string) (plans []LocalPlan, _ error) {
	for i, h := range f.hosts {
		file, err := os.OpenFile(filepath.Join(dir, strconv.Itoa(i)), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
		if err == nil {
			_, err = io.Copy(file, h.newReader())
			err = errors.Join(err, file.Close())
		}
		if err != nil {
			return nil, fmt.Errorf("unpack the plan file: %w", err)
		}
		plans = append(plans, LocalPlan{Scroll: h.Scroll, File: file.Name(), WaitsFor: h.WaitsFor})
	}
	return plans, nil
}
