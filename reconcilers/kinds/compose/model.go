package compose

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"

	"golem/reconcilers/host"
	"golem/reconcilers/host/links"
	"golem/reconcilers/port"
)

// A model is the output of `compose config`: all files merged, with variables and paths resolved.
type model struct {
	Name     string                `yaml:"name,omitempty"` // compose v1 prints no name
	Services map[string]definition `yaml:"services"`
	Networks map[string]definition `yaml:"networks,omitempty"`
	Volumes  map[string]definition `yaml:"volumes,omitempty"`
	Configs  map[string]definition `yaml:"configs,omitempty"`
	Secrets  map[string]definition `yaml:"secrets,omitempty"`

	project string
	env     string   // the text of .env; "" for a project that golem did not plan
	unset   []string // the variables that the files use, and that have no value
}

// A definition is a service, network, volume, config or secret of a model.
type definition = map[string]any

// parseModel parses the output of `compose config`. It drops the services of inactive profiles, which compose v1
// includes.
func parseModel(project string, text []byte, profiles []string) (*model, error) {
	m := &model{project: project}
	if err := yaml.Unmarshal(text, m); err != nil {
		return nil, fmt.Errorf("read compose's description of %s: %w", project, err)
	}
	if m.isVersion1() && !slices.Contains(profiles, "*") {
		maps.DeleteFunc(m.Services, func(_ string, d definition) bool {
			own := port.Strings(d, "profiles")
			return len(own) > 0 && !slices.ContainsFunc(own, func(name string) bool { return slices.Contains(profiles, name) })
		})
	}
	return m, nil
}

func (m *model) isVersion1() bool { return m.Name == "" }

// describe returns the project that the model defines, without containers.
func (m *model) describe(w *port.World, in invocation) project {
	p := project{invocation: in, Services: map[string]service{}, Networks: map[string]string{}, Volumes: map[string]string{}}
	for name, d := range m.Services {
		if replicasOf(d) == 0 {
			continue
		}
		p.Services[name] = m.service(w, name)
		for _, key := range networkKeys(d) {
			if !isExternal(m.Networks[key]) {
				p.Networks[m.dockerName(m.Networks, key)] = hashOf(port.Without(m.Networks[key], "name"))
			}
		}
	}
	for key, d := range m.Volumes {
		if !isExternal(d) {
			p.Volumes[m.dockerName(m.Volumes, key)] = hashOf(port.Without(d, "name"))
		}
	}
	return p
}

// orderingKeys are the keys of a service's definition that do not affect its containers.
var orderingKeys = []string{"depends_on", "profiles", "pull_policy", "develop"}

func (m *model) service(w *port.World, name string) service {
	d := m.Services[name]
	s := service{
		Settings: map[string]string{}, Image: m.imageOf(name), Platform: port.Str(d, "platform"),
		Needs: m.dependenciesOf(d), Replicas: replicasOf(d),
	}
	for key, value := range d {
		if !slices.Contains(orderingKeys, key) && !strings.HasPrefix(key, "x-") {
			s.Settings[key] = hashOf(value)
		}
	}
	for _, hook := range listOf(d, "pre_start") {
		if step, _ := hook.(definition); port.Str(step, "image") != "" {
			s.HookImages = append(s.HookImages, port.Str(step, "image"))
		}
	}
	for _, other := range m.Services {
		s.IsJob = s.IsJob || port.Str(port.Object(port.Object(other, "depends_on"), name), "condition") == conditionCompleted
	}
	s.IsServer = !s.IsJob && definesServer(d)
	build := port.Object(d, "build")
	s.Context = port.Str(build, "context")
	if path.IsAbs(s.Context) { // a build context may also be a URL
		s.Context = realPath(w, s.Context)
		s.Dockerfile = absolute(s.Context, cmp.Or(port.Str(build, "dockerfile"), "Dockerfile"))
	}
	for _, key := range networkKeys(d) {
		s.Networks = append(s.Networks, m.dockerName(m.Networks, key))
	}
	s.addMounts(w, m.mountsOf(name))
	s.Settings["networks"], s.Settings["volumes"] = hashOf(d["networks"], s.Networks), hashOf(d["volumes"], m.mountsOf(name))
	s.addSecrets(w, d, "configs", m.Configs, m.env)
	s.addSecrets(w, d, "secrets", m.Secrets, m.env)
	return s
}

// addSecrets adds a service's configs or secrets. Their definitions are outside the service's, and compose's hash omits them.
func (s *service) addSecrets(w *port.World, d definition, key string, defined map[string]definition, env string) {
	for _, use := range listOf(d, key) {
		name, _ := use.(string)
		if long, ok := use.(definition); ok {
			name = port.Str(long, "source")
		}
		s.Settings[key] = hashOf(s.Settings[key], defined[name])
		if variable := port.Str(defined[name], "environment"); variable != "" && env != "" { // compose prints only its name
			s.EnvSecrets = hashOf(s.EnvSecrets, envValue(env, variable))
		}
		if file := port.Str(defined[name], "file"); file != "" {
			s.Reads = append(s.Reads, realPath(w, file))
		}
	}
}

// addMounts records the paths of a service's bind mounts. It skips system directories like / and /etc: a monitoring agent
// mounts them, and must not restart for every file of the host.
func (s *service) addMounts(w *port.World, mounts []mount) {
	for _, m := range mounts {
		if m.IsVolume || host.Protected[m.Source] {
			continue
		}
		s.Reads = append(s.Reads, realPath(w, m.Source))
		if m.IsWritable {
			s.Writes = append(s.Writes, realPath(w, m.Source))
		}
	}
}

// realPath follows the links in a path. It returns a path that it cannot follow unchanged.
func realPath(w *port.World, p string) string {
	if at, err := (links.Rule{Host: w.Host, Paths: w}).Resolve(p, true); err == nil { // docker follows a link in a mount, too
		return at.Real
	}
	return p
}

// imageOf returns the name of a service's image. Compose makes one up for a build.
func (m *model) imageOf(name string) string {
	separator := "-"
	if m.isVersion1() {
		separator = "_"
	}
	return cmp.Or(port.Str(m.Services[name], "image"), m.project+separator+name)
}

// dockerName returns docker's name for a network or volume.
func (m *model) dockerName(defined map[string]definition, key string) string {
	return cmp.Or(port.Str(defined[key], "name"), m.project+"_"+key)
}

// mountsOf lists a service's bind mounts and named volumes.
func (m *model) mountsOf(name string) (mounts []mount) {
	for _, entry := range listOf(m.Services[name], "volumes") {
		var one mount
		switch v := entry.(type) {
		case definition:
			one = mount{Source: port.Str(v, "source"), Target: port.Str(v, "target"), IsWritable: v["read_only"] != true}
		case string: // compose v1 prints SOURCE:TARGET:OPTIONS
			if parts := strings.Split(v, ":"); len(parts) == 3 {
				one = mount{Source: parts[0], Target: parts[1], IsWritable: !slices.Contains(strings.Split(parts[2], ","), "ro")}
			}
		}
		if one.Source == "" {
			continue
		}
		if !path.IsAbs(one.Source) {
			one.Source, one.IsVolume = m.dockerName(m.Volumes, one.Source), true
		}
		one.Source, one.Target = path.Clean(one.Source), path.Clean(one.Target)
		mounts = append(mounts, one)
	}
	return mounts
}

// namespaceKeys may have the value "service:NAME", with which a service joins a namespace of another service's container.
var namespaceKeys = []string{"network_mode", "pid", "ipc"}

func (m *model) dependenciesOf(d definition) map[string]dependency {
	needs := map[string]dependency{}
	for _, link := range port.Strings(d, "links") {
		name, _, _ := strings.Cut(link, ":")
		needs[name] = dependency{}
	}
	for name, value := range port.Object(d, "depends_on") {
		options, _ := value.(definition)
		needs[name] = dependency{Condition: port.Str(options, "condition"), Restart: options["restart"] == true}
	}
	for _, from := range port.Strings(d, "volumes_from") {
		name, _, _ := strings.Cut(strings.TrimPrefix(from, "service:"), ":")
		needs[name] = dependency{Condition: needs[name].Condition, Restart: needs[name].Restart, Joins: true}
	}
	for _, key := range namespaceKeys {
		for name, other := range m.Services {
			if d[key] == "service:"+name || d[key] == "container:"+port.Str(other, "container_name") {
				needs[name] = dependency{Condition: needs[name].Condition, Restart: true, Joins: true}
			}
		}
	}
	return needs
}

// hashedForms returns the variants of the configuration from which compose may have computed a container's config hash.
// Before hashing, compose v2 replaces "service:NAME" with "container:ID", and `up --no-deps` also drops depends_on.
func (m *model) hashedForms(running project) []*model {
	if m.isVersion1() {
		return []*model{m}
	}
	whole, alone := *m, *m
	whole.Services, alone.Services = map[string]definition{}, map[string]definition{}
	for name, d := range m.Services {
		d = maps.Clone(d)
		for _, key := range namespaceKeys {
			if other, joins := strings.CutPrefix(port.Str(d, key), "service:"); joins {
				d[key] = "container:" + running.Services[other].first().ID
			}
		}
		whole.Services[name], alone.Services[name] = d, port.Without(d, "depends_on")
	}
	return []*model{&whole, &alone}
}

// networkKeys lists the networks that a service joins, by their keys in the model.
func networkKeys(d definition) []string {
	keys := slices.Sorted(maps.Keys(port.Object(d, "networks")))
	if len(keys) == 0 && d["network_mode"] == nil {
		return []string{"default"}
	}
	return keys
}

func replicasOf(d definition) int {
	if n, err := strconv.Atoi(fmt.Sprint(cmp.Or(d["scale"], port.Object(d, "deploy")["replicas"]))); err == nil {
		return n
	}
	return 1
}

func isExternal(d definition) bool { return d["external"] != nil && d["external"] != false }

func listOf(d definition, key string) []any {
	list, _ := d[key].([]any)
	return list
}

// hashOf returns a short hash of some values. fmt prints maps in the order of their keys, and a nil map like an empty one.
func hashOf(values ...any) string { return port.HashText(fmt.Sprintf("%q", values))[:16] }
