package plan

import "fmt"

// noteDisabledBlocks counts the blocks whose when is false. A wrong condition would otherwise leave no trace in a plan.
func (pl *planner) noteDisabledBlocks() {
	own, inModules := pl.Scroll.Disabled, pl.Scroll.DisabledInModules
	var note string
	switch {
	case own > 0 && inModules > 0:
		note = fmt.Sprintf(`%s left out by "when", and %d more in modules.`, Count(own, "block is", "blocks are"), inModules)
	case own > 0:
		note = Count(own, "block is", "blocks are") + ` left out by "when".`
	case inModules > 0:
		note = Count(inModules, "block in a module is", "blocks in modules are") + ` left out by "when".`
	default:
		return
	}
	pl.plan.Notes = append(pl.plan.Notes, note)
}
