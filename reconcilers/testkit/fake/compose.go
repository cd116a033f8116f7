package fake

import (
	"fmt"
	"maps"
	"os"
	"path"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"
)

// A composeProject is a compose file, and also the output of `compose config`.
type composeProject struct {
	Name               string
	Services, Networks map[string]map[string]any
	Volumes            map[string]map[string]any `yaml:",omitempty"` // only printed again

	dir   string
	files []string
}

// composeArgs splits a command line into long flags and other words.
func composeArgs(args []string) (flags map[string][]string, words []string) {
	flags = map[string][]string{}
	for i := 0; i < len(args); i++ {
		flag, isFlag := strings.CutPrefix(args[i], "--")
		name, value, hasValue := strings.Cut(flag, "=")
		if !isFlag {
			words = append(words, args[i])
			continue
		}
		if !hasValue && (name == "file" || strings.HasPrefix(name, "project-")) {
			i++
			value = args[i]
		}
		flags[name] = append(flags[name], value)
	}
	return flags, words
}

// compose simulates version, down, config and up. The last three need --project-name, and the last two --file.
func (c *Compose) compose(stdin []byte, flags map[string][]string, words []string) Answer {
	if words[0] == "version" {
		return Answer{Out: "2.26.1-4\n"}
	}
	p := &composeProject{Name: flags["project-name"][0], files: flags["file"]}
	if words[0] == "down" {
		c.containers = slices.DeleteFunc(c.containers, func(k *serviceContainer) bool { return k.label("project") == p.Name })
		delete(c.networks, p.Name+"_default")
		return Answer{}
	}
	p.dir = append(flags["project-directory"], path.Dir(p.files[0]))[0]
	a := c.load(p, stdin)
	names := slices.Sorted(maps.Keys(p.Services))
	switch {
	case a.Code != 0:
	case words[0] == "up" && len(words) > 1:
		return c.up(p, flags, words[1:])
	case words[0] == "up":
		return c.up(p, flags, names)
	case words[0] != "config":
		return Answer{Err: fmt.Sprintf("unknown docker command: \"compose %s\"\n", words[0]), Code: 16}
	case flags["hash"] != nil:
		for _, name := range names {
			a.Out += name + " " + hexDigest(p.Services[name]) + "\n"
		}
	default:
		text, err := yaml.Marshal(p)
		if err != nil {
			return answerOf(err)
		}
		a.Out = string(text)
	}
	return a
}

// read returns a file of the host, or of golem's staging directory, which is outside of Root.
func (c *Compose) read(file string) ([]byte, error) {
	if strings.Contains(file, "/golem-compose-") {
		return os.ReadFile(file)
	}
	return os.ReadFile(c.Root + file)
}

// load merges the project's files, and substitutes the variables of .env. The answer has compose's warnings or its error.
func (c *Compose) load(p *composeProject, stdin []byte) (a Answer) {
	dotEnv, _ := c.read(p.dir + "/.env") // the file is optional
	env := pairs(strings.Fields(string(dotEnv)), "=")
	lookUp := func(name string) string {
		if _, isSet := env[name]; !isSet {
			a.Err += `level=warning msg="The \"` + name + `\" variable is not set. Defaulting to a blank string."` + "\n"
		}
		return strings.Trim(env[name], "'")
	}
	p.Services, p.Networks = map[string]map[string]any{}, map[string]map[string]any{"default": {"name": p.Name + "_default"}}
	for _, file := range p.files {
		text, err := c.read(file)
		if file == "/dev/stdin" {
			text = stdin
		} else if err != nil {
			return Answer{Err: "open " + file + ": no such file or directory\n", Code: 14}
		}
		var part composeProject
		if err := yaml.Unmarshal([]byte(os.Expand(string(text), lookUp)), &part); err != nil {
			return Answer{Err: err.Error() + "\n", Code: 15}
		}
		if part.Volumes != nil {
			p.Volumes = part.Volumes
		}
		for name, service := range part.Services {
			if p.Services[name] == nil {
				p.Services[name] = map[string]any{"networks": map[string]any{"default": nil}}
			}
			maps.Copy(p.Services[name], service)
			p.bindMounts(name)
		}
	}
	return a
}

// bindMounts rewrites a service's mounts like "./conf:/conf:ro" in their long form, and returns them.
func (p *composeProject) bindMounts(service string) (mounts []bindMount) {
	volumes, _ := p.Services[service]["volumes"].([]any)
	for i := range volumes {
		if short, ok := volumes[i].(string); ok {
			parts := strings.Split(short+":", ":")
			source := parts[0]
			if !path.IsAbs(source) {
				source = path.Join(p.dir, source)
			}
			volumes[i] = map[string]any{"type": "bind", "source": source, "target": parts[1], "read_only": parts[2] == "ro"}
		}
		long := volumes[i].(map[string]any)
		mounts = append(mounts, bindMount{"bind", long["source"].(string), long["target"].(string), long["read_only"] != true})
	}
	return mounts
}

// up simulates `up --no-deps --pull=never --force-recreate`.
func (c *Compose) up(p *composeProject, flags map[string][]string, names []string) Answer {
	for _, name := range names {
		service := p.Services[name]
		if service == nil {
			return Answer{Err: "no such service: " + name + "\n", Code: 1}
		}
		c.networks[p.Name+"_default"] = p.Name
		image := fmt.Sprint(service["image"])
		if c.tags[image] == "" {
			return daemonError("No such image: %s", image)
		}
		c.clock++
		k := &serviceContainer{ID: hexDigest(c.clock), Name: "/" + p.Name + "-" + name + "-1", Image: c.tags[image], Mounts: p.bindMounts(name)}
		k.State.Status, k.Config.Image, k.fails = "created", image, service["command"] == "fail"
		k.isJob = service["command"] == "done"
		k.HostConfig.RestartPolicy.Name, _ = service["restart"].(string)
		k.Config.Labels = map[string]string{
			composeLabel + "project":              p.Name,
			composeLabel + "project.working_dir":  p.dir,
			composeLabel + "project.config_files": strings.Join(p.files, ","),
			composeLabel + "service":              name,
			composeLabel + "container-number":     "1",
			composeLabel + "config-hash":          hexDigest(service),
			composeLabel + "oneoff":               "False",
		}
		c.remove(c.container(k.Name[1:]))
		c.containers = append(c.containers, k)
		if flags["no-start"] == nil {
			c.start(k)
		}
	}
	return Answer{}
}
