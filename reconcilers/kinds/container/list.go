package container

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

// listContainers is the ps command for all containers. Every supported engine can print JSON, which stays parseable
// with any characters in a name or label.
var listContainers = []string{"ps", "--all", "--no-trunc", "--format", "{{json .}}"}

// listed is one container in the output of ps. Some fields stay raw: podman prints arrays and objects, and docker strings.
type listed struct {
	ID, ImageID, State              string
	Names, Labels, Command, Created json.RawMessage
}

// name returns the container's own name, skipping docker's link aliases ("other/name").
func (l listed) name() string {
	var names []string
	if json.Unmarshal(l.Names, &names) != nil {
		var text string
		_ = json.Unmarshal(l.Names, &text) // without a Names field, the name is ""
		names = strings.Split(text, ",")
	}
	for _, name := range names {
		if !strings.Contains(name, "/") {
			return name
		}
	}
	return ""
}

// isOurs reports whether the container has golem's label.
func (l listed) isOurs() bool { return bytes.Contains(l.Labels, []byte(LabelMake)) }

func (l listed) isRunning() bool { return l.State == "running" }

// askList runs ps with additional options, bypassing the cache.
func (e engine) askList(ctx context.Context, more ...string) ([]listed, error) {
	out, err := e.ask(ctx, slices.Insert(slices.Clone(listContainers), 1, more...)...)
	if err != nil {
		return nil, err
	}
	return e.readList(out)
}

// readList parses the output of listContainers: one JSON array from podman, or one object per line from docker.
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
