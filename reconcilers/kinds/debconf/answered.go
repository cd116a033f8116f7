package debconf

import (
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// A Question is a debconf question that somebody has answered.
type Question struct {
	Name, Package, Value string
	IsPassword           bool // for a password, Value is left empty
}

// Answered lists the questions that somebody has answered. It skips the types that only display a message.
func Answered(w *port.World) ([]Question, error) {
	templates, err := w.Host.Observe(w.Dirs, templatesFile, host.MaxEditSize)
	if err != nil {
		return nil, err
	}
	types := map[string]string{}
	for text := range strings.SplitSeq(string(templates.Data), "\n\n") {
		name, _ := stanza(text).field("Name")
		types[name], _ = stanza(text).field("Type")
	}
	var all []Question
	for _, file := range []string{answersFile, secretsFile} {
		n, err := w.Host.Observe(w.Dirs, file, host.MaxEditSize)
		if err != nil {
			return nil, err
		}
		for text := range strings.SplitSeq(string(n.Data), "\n\n") {
			name, _ := stanza(text).field("Name")
			owners, _ := stanza(text).field("Owners")
			owner, _, _ := strings.Cut(owners, ",")
			switch value, isGiven := (Answer{Question: stanza(text)}).is(); {
			case !isGiven:
			case file == secretsFile:
				all = append(all, Question{Name: name, Package: owner, IsPassword: true})
			case slices.Contains([]string{"boolean", "string", "select", "multiselect"}, types[name]):
				all = append(all, Question{Name: name, Package: owner, Value: value})
			}
		}
	}
	return all, nil
}
