package firstboot

import (
	"fmt"
	"slices"
	"strings"
)

// Heading stands above the Rows, in a plan and in a report.
const Heading = "Waits for the boot"

// NextStep ends the report of a run in which something waits.
const NextStep = "Next: boot this system, and apply the same scroll there. That finishes the work that waits."

// mostKeys limits the keys of one action in a row, since a module may have dozens.
const mostKeys = 4

// Rows describes the items with one row for each leaf, like "start service:nginx.service; 1 check". format lays a row out.
func Rows(items []Item, listsAll bool, format func(leaf, text string) string) (rows []string) {
	for _, leaf := range distinct(items, func(i Item) string { return i.Leaf }) {
		own := slices.DeleteFunc(slices.Clone(items), func(i Item) bool { return i.Leaf != leaf })
		var parts []string
		for _, action := range distinct(own, func(i Item) string { return i.Action }) {
			parts = append(parts, describe(own, action, listsAll))
		}
		rows = append(rows, format(leaf, strings.Join(parts, "; ")))
	}
	return rows
}

func describe(items []Item, action string, listsAll bool) string {
	var keys []string
	for _, i := range items {
		if i.Action == action {
			keys = append(keys, i.Key)
		}
	}
	switch more := len(keys) - mostKeys; {
	case action == "check" && len(keys) == 1:
		return "1 check"
	case action == "check":
		return fmt.Sprintf("%d checks", len(keys))
	case more > 1 && !listsAll:
		return fmt.Sprintf("%s %s, and %d more", action, strings.Join(keys[:mostKeys], ", "), more)
	}
	return action + " " + strings.Join(keys, ", ")
}

// distinct returns the values of one field, each once, in the order of the items.
func distinct(items []Item, field func(Item) string) (values []string) {
	for _, i := range items {
		if !slices.Contains(values, field(i)) {
			values = append(values, field(i))
		}
	}
	return values
}
