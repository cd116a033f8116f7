package port

import (
	"cmp"
	"strings"

	"golem/internal/hcltext"
	"golem/scrolls"
)

// A Harm is a loss, a leak or a wrong result that a glyph would certainly cause, and that only its author can avert or accept.
// The plan refuses the glyph's leaf if the run would create or change the glyph. A repair, a removal and a rollback go on.
type Harm struct {
	Key      scrolls.Key // "" for the glyph that was asked, or for the first glyph of the turn
	Argument string      // the argument to point at; "" for the block
	What     string      // one sentence, in lower case and without a full stop
	// Cures are lines or blocks of HCL, each of which ends the refusal. A comment in a cure tells it from the others.
	Cures []string
	// Where says where a cure belongs. It defaults to "in this block". Without Cures, it is the whole advice.
	Where string
	// Exception is an entry of ignore_checks that also ends the refusal, or "".
	Exception string
	// Left is the sentence that golem status prints if an applied glyph has the harm already. With "", status does not report the harm.
	Left string
	// ComesWithRun is set for a command or an update that does the harm only when it runs. The plan then also refuses a run that the change of
	// another glyph triggers, and no edit that runs nothing.
	ComesWithRun bool
	// IsDoubtful turns the harm into a warning, for a case in which the author may mean the result.
	IsDoubtful bool
}

// InModuleBlock is the Harm.Where of cures that are inputs of the glyph's module. The refusal then points at the block that
// includes the module. For a glyph outside a module, it stands for the default.
const InModuleBlock = "in the module's block"

// Advice returns the cures as a hint, each on its own lines.
func (h Harm) Advice() string {
	exception := ""
	if h.Exception != "" {
		exception = "\nOr, if that is meant, write this in a policy block:\n  ignore_checks = [" + hcltext.Quote(h.Exception) + "]"
	}
	if len(h.Cures) == 0 {
		return h.Where + exception
	}
	which := "this"
	if len(h.Cures) > 1 {
		which = "one of these"
	}
	cures := strings.ReplaceAll("\n"+strings.Join(h.Cures, "\n"), "\n", "\n  ")
	return "write " + which + " " + cmp.Or(h.Where, "in this block") + ":" + cures + exception
}

// ShortAdvice returns the first cure as a hint of one line.
func (h Harm) ShortAdvice() string {
	if len(h.Cures) == 0 {
		return h.Where + ", and apply"
	}
	cure, _, _ := strings.Cut(h.Cures[0], " # ")
	if strings.Contains(cure, "\n") { // HCL cannot have such a block in one line
		cure, _, _ = strings.Cut(cure, "{")
		return "add a block " + cure + "that removes the other setting, and apply"
	}
	return "write " + strings.Join(strings.Fields(cure), " ") + " " + cmp.Or(h.Where, "in its block") + ", and apply"
}

// RemovalOfLine returns a cure that takes a line out of a file.
func RemovalOfLine(file, line string) string {
	return "line " + hcltext.Quote(file) + " {\n  line   = " + hcltext.Quote(line) + "\n  ensure = \"absent\"\n}"
}
