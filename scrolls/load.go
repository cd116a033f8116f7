package scrolls

import (
	"fmt"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"golem/scrolls/syntax"
)

// Load reads a scroll from a .hcl file, or from all .hcl files of a directory in name order. Errors in the source are
// returned together as *Diagnostics. An unreadable scroll is an error, never an empty scroll.
func Load(path string, o Options) (*Scroll, error) {
	if o.earlier == nil {
		o.earlier = earlierScrolls{}
	}
	return loadWithDeclaredFacts(o, func(o Options) (*Scroll, error) {
		return loadWithUndecided(o, func(o Options) (*Scroll, error) {
			l := newLoader(o)
			return l.run(func() error { return l.evaluatePath(path) })
		})
	})
}

// LoadText loads a single-file scroll from a string. Relative file names are resolved against "/".
func LoadText(text string, o Options) (*Scroll, error) {
	const name = "the scroll"
	if err := syntax.Check([]byte(text), name); err != nil {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	return loadWithUndecided(o, func(o Options) (*Scroll, error) {
		l := newLoader(o)
		return l.run(func() error {
			if root := l.files.parseText(text, name); root != nil {
				return l.evaluate(root, nil)
			}
			return nil
		})
	})
}

// A loader connects the phases of one load, and builds the Scroll from their results. No phase refers to the loader.
type loader struct {
	opts   *Options
	log    *problemLog
	budget *budget
	exprs  *evaluator

	files     *sourceFiles
	variables *variableReader
	data      *dataReader
	modules   *moduleLoader
	policies  *policyReader
	glyphs    *glyphReader
	tree      *treeReader

	isWritten bool // Scroll.Written
}

func newLoader(o Options) *loader {
	e := newEvaluator(&o, indexKinds(o.Kinds))
	l := &loader{opts: &o, log: e.log, budget: e.budget, exprs: e, files: e.files}
	l.variables, l.policies, l.glyphs = newVariableReader(e), newPolicyReader(e), newGlyphReader(e)
	l.data = newDataReader(e, l.glyphs)
	l.modules = newModuleLoader(e, l.variables, l.data)
	l.tree = newTreeReader(e, l.glyphs, l.data, l.policies)
	return l
}

// evaluatePath parses the scroll at path, and evaluates it.
func (l *loader) evaluatePath(path string) error {
	root, varFiles, err := l.files.parseScroll(path)
	if root == nil {
		return err
	}
	return l.evaluate(root, varFiles)
}

// evaluate runs the phases that follow the parsing. An error stops none of them, so that one load finds all errors.
func (l *loader) evaluate(root *hclsyntax.Body, varFiles []string) error {
	if err := l.modules.loadRoot(root, varFiles); err != nil || l.budget.isOverLimit {
		return err
	}
	if err := l.tree.readRoot(root); err != nil || l.budget.isOverLimit {
		return err
	}
	l.isWritten = hasGlyphsOrModules(root)
	hasAllGlyphs := !l.log.diags.HasErrors()
	keys := &keyChecker{kinds: l.exprs.kinds, log: l.log, leaves: l.tree.leaves}
	keys.checkKeys()
	if hasAllGlyphs {
		l.tree.checkEmpty(root)
		keys.markAdopted(l.tree.adoptions)
	}
	return nil
}

// run calls phases within the resource limits, and returns the scroll or the errors that the phases recorded.
func (l *loader) run(phases func() error) (*Scroll, error) {
	if err := l.budget.runWithLimits(phases); err != nil {
		return nil, err
	}
	l.exprs.warnOfPassedPaths()
	l.exprs.comparisons.warn(l.log)
	l.files.warnOfFiles(l.exprs.module)
	if l.log.diags.HasErrors() {
		report := l.log.report(l.files.byName)
		report.All = append(report.All, asWarnings(l.log.sortedWarnings())...)
		return nil, report
	}
	return l.buildScroll(), nil
}

func (l *loader) buildScroll() *Scroll {
	s := &Scroll{
		Source: l.files.source, Dir: l.files.dir, Files: l.files.byName, Digest: l.files.digest.sum(), inputs: l.files.listInputs(),
		Name: l.tree.name, Defaulted: l.tree.isDefaultName, Leaves: l.tree.leaves, Open: l.tree.openCount,
		Placeholders: l.variables.placeholders, OpenExposing: l.tree.openExposing,
		BlankFiles: l.variables.blankFiles, Data: l.data.all, Policies: l.policies.byPath, Skipped: l.glyphs.skipped,
		Disabled: l.glyphs.disabled, DisabledInModules: l.glyphs.disabledInModules,
		Written: l.isWritten, Warnings: l.log.sortedWarnings(), Mistakes: l.log.tracedMistakes(l.exprs.module), parsed: l.opts.Parsed,
	}
	if l.exprs.module != nil {
		s.outputs = l.exprs.module.outputs
	}
	if l.opts.Member != nil {
		s.Entry, s.HasSiblings = l.opts.Member.Name, len(l.opts.Member.AllScrolls()) > 1
	}
	s.dropSyntaxTrees()
	return s
}
