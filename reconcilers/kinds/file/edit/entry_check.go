package edit

import (
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/file/formats"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// checkEntry validates the arguments of an entry, without reading its file.
func checkEntry(a scrolls.Attrs) []scrolls.Problem {
	args := entryArgumentsOf(a)
	problems := port.Problems(append(host.CheckPath("path", args.path), CheckValidate(a)...))
	format := FormatOf(a)
	_, known := formats.Formats[format]
	switch {
	case format == "":
		problems.Add("path", "Format is not known", "The file's name does not say how it is written. Add format = "+FormatNames()+".")
	case !known:
		problems.Add("format", "Format is not known", fmt.Sprintf("There is no format %q. Write %s.", format, FormatNames()))
	}
	isDeclared := func(d formats.Grammar) bool { return d.Name == args.dialect && d.Format == format }
	if args.hasDialect && known && !slices.ContainsFunc(formats.Dialects(), isDeclared) {
		detail := fmt.Sprintf("The format %q has none.", format)
		if names := dialectNames(format); names != "" {
			detail = fmt.Sprintf("There is no dialect %q of the format %q. Write %s.", args.dialect, format, names)
		}
		problems.Add("dialect", "Dialect is not known", detail)
	}
	steps, why := entrySteps(a)
	if why != "" {
		problems.Add("key", "Key cannot be read", why)
	} else if len(steps) == 0 && !args.hasMember {
		problems.Add("key", "Key selects the whole file", "It means the whole file. Declare a file instead, or a member of the list that the file is.")
	}
	problems = append(problems, checkWish(a, args)...)
	removesKey := args.absent && !args.hasMember && !args.hasWord
	endsAtIndex := len(steps) > 0 && steps[len(steps)-1].Place
	if removesKey && endsAtIndex {
		problems.Add("key", "List element cannot be removed by its index", "The members behind it would move up, and the next run would take away one more.")
	}
	switch {
	case args.document < 0:
		problems.Add("document", "Invalid document number", "The documents of a stream are numbered from 0.")
	case args.document > 0 && format != "yaml":
		problems.Add("document", "Only YAML has documents", "A file of another format is one document.")
	}
	if len(problems) == 0 {
		editor, _ := editorOf(a)
		if attr, detail := editor.Check(EntrySetting(a)); detail != "" {
			problems.Add(attr, "Value cannot be written in this file format", detail)
		}
	}
	return problems
}

// dropValueIfAbsent ignores the value of a key that is to be removed.
func dropValueIfAbsent(a scrolls.Attrs) {
	if a["absent"] == true {
		delete(a, "value")
	}
}

// checkWish validates how an entry combines the arguments "value", "member", "word", "absent" and those related to them.
func checkWish(a scrolls.Attrs, args entryArguments) []scrolls.Problem {
	var problems port.Problems
	var given []string
	for _, name := range []string{"value", "member", "word"} {
		if _, ok := a[name]; ok {
			given = append(given, name)
		}
	}
	if args.absent && len(given) == 0 {
		given = append(given, "absent")
	}
	hasBlank := strings.Contains(args.word, " ") && (strings.TrimSpace(args.word) != args.word || !EntrySetting(a).QuotesWords())
	containsSeparator := args.separator != "" && strings.Contains(args.word, args.separator)
	isSeveralWords := hasBlank || containsSeparator || strings.ContainsAny(args.word, "\t\r\n\x00")
	switch {
	case args.hasWord && (args.word == "" || isSeveralWords):
		problems.Add("word", "Value is not a single word", "A word is not empty, and holds no blank and nothing that separates words.")
	case args.hasPrefix && (args.prefix == "" || !strings.HasPrefix(args.word, args.prefix)):
		problems.Add("prefix", "Word does not begin with its prefix", `The word replaces the words with this beginning, like word = "-Xmx4g" for prefix = "-Xmx".`)
	case args.hasSeparator && (!args.hasWord || args.separator == ""):
		problems.Add("separator", "Argument does not apply here", "It says what stands between the words of a text; write a word too.")
	}
	switch {
	case len(given) == 0:
		problems.Add("", "Entry without a value", "Write value = …, member = … for a member of a list, word = … for a word in a text, or absent = true.")
	case len(given) > 1:
		problems.Add(given[1], "Entry has conflicting arguments", fmt.Sprintf("Both %s and %s are written. Keep one.", given[0], given[1]))
	}
	switch hasPlace := args.hasBefore || args.hasAfter; {
	case args.hasBefore && args.hasAfter:
		problems.Add("after", "Both before and after are set", "Both before and after say where the member is put. Keep one.")
	case args.absent && args.hasMember && hasPlace:
		problems.Add("absent", "Entry has conflicting arguments", "before and after say where a new member is put; this one is removed.")
	case args.hasBefore && !args.hasMember:
		problems.Add("before", "before and after need a member", "before says where a new member of a list is put; this entry has none.")
	case args.hasAfter && !args.hasMember:
		problems.Add("after", "before and after need a member", "after says where a new member of a list is put; this entry has none.")
	}
	return problems
}
