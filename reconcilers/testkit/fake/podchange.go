package fake

import (
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
)

// pairs returns the values of texts like KEY=VALUE, by key.
func pairs(list []string, separator string) map[string]string {
	all := map[string]string{}
	for _, text := range list {
		key, value, _ := strings.Cut(text, separator)
		all[key] = value
	}
	return all
}

// create creates a stopped container, and returns its id as the command's output.
func (r *podRun) create(options map[string][]string, words []string) (string, error) {
	name := options["name"][0]
	i := r.image(words[0])
	switch {
	case r.find(name) != nil:
		return "", r.refused(name, "create", "--name=web", "localhost/pod:1")
	case i == nil:
		return "", podError(words[0] + ": image not known")
	}
	c := &Container{
		ID: r.id(), Name: name, Image: i.ID, Ref: words[0], Cmd: words[1:], Labels: map[string]string{},
		Env: options["env"], Ports: options["publish"], Mounts: options["mount"], Networks: options["network"],
	}
	if len(i.Names) > 0 && !slices.Contains(i.Names, c.Ref) {
		c.Ref = i.Names[0]
	}
	maps.Copy(c.Labels, i.Labels)
	maps.Copy(c.Labels, pairs(options["label"], "="))
	if err := r.network(c); err != nil {
		return "", err
	}
	for _, file := range options["env-file"] {
		data, err := os.ReadFile(file)
		if err != nil {
			return "", podError(err.Error())
		}
		c.Env = append(c.Env, strings.Split(strings.TrimSpace(string(data)), "\n")...)
	}
	if list := options["restart"]; len(list) > 0 {
		c.Restart = list[0]
	}
	r.makeVolumes(c, i)
	r.e.Containers[c.ID] = c
	return c.ID + "\n", nil
}

// network checks that a new container's networks exist, and sets its network mode and default network.
func (r *podRun) network(c *Container) error {
	for _, n := range c.Networks {
		if c.Mode = n; n != "host" && n != "none" && r.e.Networks[n] == nil {
			return podError("unable to find network with name or ID " + n + ": network not found")
		}
	}
	switch {
	case len(c.Networks) == 0:
		c.Mode, c.Networks = "bridge", slices.Clone(ownNetworks[r.engine][:1])
	case c.Mode == "host" || c.Mode == "none":
		c.Networks = nil
	case r.engine == "podman":
		c.Mode = "bridge" // docker reports the network's name as the mode instead
	}
	return nil
}

// change simulates start, stop, pause, unpause, rename and rm.
func (r *podRun) change(verb string, words []string, options map[string][]string) error {
	c := r.find(words[0])
	if c == nil {
		return r.refused(words[0], "start", "none")
	}
	switch verb {
	case "start":
		if c.Paused {
			return podError("container state improper")
		}
		c.Running, c.Code = true, 0
		if c.ends() && c.Restart != "always" {
			c.Running = false
			c.Code, _ = strconv.Atoi(c.Cmd[1])
		}
	case "stop":
		if c.Paused {
			return podError("is running or paused, refusing to clean up: container state improper")
		}
		c.Running = false
	case "pause", "unpause":
		if !c.Running || c.Paused == (verb == "pause") {
			return podError("can only pause what runs, and let go on what is paused: container state improper")
		}
		c.Paused = verb == "pause"
	case "rename":
		if r.find(words[1]) != nil {
			return podError("name " + words[1] + " is in use")
		}
		c.Name = words[1]
	case "rm":
		if c.Running && options["force"] == nil {
			return r.refused(c.Name, "rm", "web")
		}
		if delete(r.e.Containers, c.ID); options["volumes"] != nil && c.Anonymous != "" && !r.isMounted(c.Anonymous) {
			return r.removeVolume(c.Anonymous)
		}
	}
	return nil
}

// pull copies an image from Engine.Registry, by its name or its archive's path.
func (r *podRun) pull(name string) error {
	for key, i := range r.e.Registry {
		if key == name || strings.HasSuffix(key, ":"+name) {
			pulled := *i
			pulled.Names = nil
			if had := r.e.Images[i.ID]; had != nil {
				pulled.Names = had.Names
			}
			r.e.Images[i.ID] = &pulled
			for _, name := range i.Names {
				r.name(&pulled, name)
			}
			return nil
		}
	}
	return podError("initializing source " + name + ": connection refused")
}

// name moves a tag to an image. The image that had the tag is not deleted.
func (r *podRun) name(i *Image, name string) {
	for _, other := range r.e.Images {
		other.Names = except(other.Names, name)
	}
	i.Names = append(i.Names, name)
}

// rmi removes an image, or only untags it if it has other tags. With force, it untags an image that is in use, as docker does.
func (r *podRun) rmi(name string, force bool) error {
	i := r.image(name)
	if i == nil {
		return podError(name + ": image not known")
	}
	if len(i.Names) > 1 && slices.Contains(i.Names, name) {
		i.Names = except(i.Names, name)
		return nil
	}
	for _, c := range r.e.Containers {
		if c.Image == i.ID && force {
			i.Names = except(i.Names, name)
			return nil
		}
		if c.Image == i.ID {
			return podError("image used by " + c.ID + ": image is in use by a container")
		}
	}
	delete(r.e.Images, i.ID)
	return nil
}

func (r *podRun) makeNetwork(options map[string][]string, name string) error {
	if r.e.Networks[name] != nil {
		return r.refused(name, "network", "create", "lan")
	}
	n := &Network{ID: r.id(), Name: name, Driver: "bridge", Labels: pairs(options["label"], "="), Options: pairs(options["opt"], "=")}
	for option, field := range map[string]*string{"driver": &n.Driver, "subnet": &n.Subnet, "gateway": &n.Gateway} {
		if list := options[option]; len(list) > 0 {
			*field = list[0]
		}
	}
	n.Internal = len(options["internal"]) > 0
	r.e.Networks[name] = n
	return nil
}

func (r *podRun) dropNetwork(name string) error {
	if r.engine == "docker" && slices.Contains(ownNetworks["docker"], name) {
		return r.refused(name, "network", "rm", "none")
	}
	if r.e.Networks[name] == nil {
		return podError("unable to find network with name or ID " + name + ": network not found")
	}
	for _, c := range r.e.Containers {
		if slices.Contains(c.Networks, name) {
			return r.refused(name, "network", "rm", "lan")
		}
	}
	delete(r.e.Networks, name)
	return nil
}

func (r *podRun) connect(on bool, network, name string) error {
	c := r.find(name)
	switch {
	case c == nil:
		return podError("no such container " + name)
	case on && r.e.Networks[network] == nil:
		return podError("network " + network + " not found")
	case slices.Contains(c.Networks, network) == on:
		return podError("container " + name + " is connected to the network, or not")
	case on:
		c.Networks = append(c.Networks, network)
	default:
		c.Networks = except(c.Networks, network)
	}
	return nil
}
