package apply

import (
	"fmt"
	"slices"
	"strings"

	"golem/plan"
)

// addLateWarning adds a warning whose cause only the run could see, unless the plan has shown it.
func (r *Report) addLateWarning(w plan.Warning) {
	if !slices.Contains(r.Warnings, w) {
		r.Warnings, r.lateWarnings = append(slices.Clip(r.Warnings), w), append(r.lateWarnings, w)
	}
}

func (r *Report) writeLateWarnings(out *plan.Printer, b *strings.Builder) {
	const label = "Warning:"
	for _, w := range r.lateWarnings {
		lines := plan.Wrap(plan.Printable(w.Key+": "+w.Message), out.Columns(len(label)+1))
		fmt.Fprintf(b, "%s %s\n", out.Warn(label), strings.Join(lines, "\n"+indent(len(label)+1)))
	}
}
