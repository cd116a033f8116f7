package compose

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"go.yaml.in/yaml/v4"

	"golem/reconcilers/port"
)

// An undo restores golem's own files, but compose also reads files that golem does not manage, like the host's .env. If
// somebody has edited those, the files no longer describe the earlier containers. So the journal also keeps the output of
// `compose config` for each version, and the undo falls back on it.

// A resolvedConfig refers to the output of `compose config` in the journal.
type resolvedConfig struct {
	Blob string `json:"blob,omitempty"`
	text []byte // until Capture has stored it
}

func (m *model) resolved() (resolvedConfig, error) {
	text, err := yaml.Marshal(m)
	if err != nil {
		return resolvedConfig{}, fmt.Errorf("encode the project %s: %w", m.project, err)
	}
	return resolvedConfig{Blob: port.HashText(string(text)), text: text}, nil
}

func (r resolvedConfig) store(store port.Store) (err error) {
	if r.text != nil {
		_, err = store.Put(r.text)
	}
	return err
}

func (r resolvedConfig) read(w *port.World) ([]byte, error) {
	if r.text != nil {
		return r.text, nil
	}
	blob, _, err := w.Blobs.OpenBlob(r.Blob)
	if err != nil {
		return nil, fmt.Errorf("read the project's earlier configuration: %w", err)
	}
	defer blob.Close()
	return io.ReadAll(blob)
}

// chooseConfig decides whether an undo or a redo creates containers from the project's files or from the journal. It drops the
// actions of the services that neither defines, and returns their names.
func (o *operator) chooseConfig(ctx context.Context) (undefined []string, _ error) {
	created := slices.DeleteFunc(o.services(), func(name string) bool { return !o.creates(name) })
	if len(created) == 0 {
		return nil, nil
	}
	m, err := o.configInPlace(ctx, o.To.invocation)
	if err != nil {
		return nil, err
	}
	inFiles := m.describe(o.w, o.To.invocation)
	differs := slices.ContainsFunc(created, func(name string) bool {
		earlier := o.To.Services[name].Settings
		return m.Services[name] == nil || (earlier != nil && !maps.Equal(earlier, inFiles.Services[name].Settings))
	})
	if differs && o.To.Resolved.Blob != "" {
		if o.savedConfig, err = o.To.Resolved.read(o.w); err != nil {
			return nil, err
		}
		if m, err = parseModel(o.name, o.savedConfig, allProfiles); err != nil {
			return nil, err
		}
	}
	for _, name := range created {
		if m.Services[name] == nil {
			undefined = append(undefined, name)
			delete(o.Actions, name)
		}
	}
	return undefined, nil
}

var allProfiles = []string{"*"}

// configInPlace returns the model of the files that the host has now, with all profiles. The model is empty if the files
// are gone, or need variables from somebody's shell.
func (c client) configInPlace(ctx context.Context, in invocation) (*model, error) {
	if len(in.ComposeFiles) == 0 || !c.w.DirExists(realPath(c.w, in.Dir)) {
		return &model{}, nil
	}
	m, err := c.config(ctx, in, "", allProfiles)
	if errors.As(err, new(*refusedError)) {
		return &model{}, nil
	}
	return m, err
}
