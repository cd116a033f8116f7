package containers

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
)

// listContainers asks an engine for its containers. Every version of both engines answers with JSON, which is the
// same whatever stands in a name or a label.
var listContainers = []string{"ps", "--all", "--no-trunc", "--format", "{{json .}}"}

// A listed container is one in the answer. podman has lists and objects where docker has text.
type listed struct {
	ID, ImageID                     string
	Names, Labels, Command, Created json.RawMessage
}

// name returns the container's own name. docker adds those that other containers have for it, as "other/name".
func (l listed) name() string {
	var names []string
	if json.Unmarshal(l.Names, &names) != nil {
		var text string
		_ = json.Unmarshal(l.Names, &text) // an answer without names has none
		names = strings.Split(text, ",")
	}
	for _, name := range names {
		if !strings.Contains(name, "/") {
			return name
		}
	}
	return ""
}

// isOurs says that it bears golem's label.
func (l listed) isOurs() bool { return bytes.Contains(l.Labels, []byte(LabelMake)) }

// askList asks the engine for its containers now, with more options of ps.
func (e engine) askList(ctx context.Context, more ...string) ([]listed, error) {
	out, err := e.ask(ctx, slices.Insert(slices.Clone(listContainers), 1, more...)...)
	if err != nil {
		return nil, err
	}
	return e.readList(out)
}

// readList reads what listContainers asked for: one list from podman, an object a line from docker.
func (e engine) readList(text string) ([]listed, error) {
	var all []listed
	for d := json.NewDecoder(strings.NewReader(text)); ; {
		var answer json.RawMessage
		err := d.Decode(&answer)
		if errors.Is(err, io.EOF) {
			return all, nil
		}
		if err == nil && answer[0] == '[' {
			var some []listed
			err = json.Unmarshal(answer, &some)
			all = append(all, some...)
		} else if err == nil && string(answer) != "null" {
			var one listed
			err = json.Unmarshal(answer, &one)
			all = append(all, one)
		}
		if err != nil {
			return nil, fmt.Errorf("ask %s for its containers: %w", e.name, err)
		}
	}
}
