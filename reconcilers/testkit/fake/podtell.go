package fake

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// ps lists the containers as one JSON object per line. The real podman prints one array before version 5.
func (r *podRun) ps(options map[string][]string) string {
	var lines []string
	for _, id := range slices.Sorted(maps.Keys(r.e.Containers)) {
		c, shows := r.e.Containers[id], true
		for _, filter := range options["filter"] {
			what, value, _ := strings.Cut(filter, "=")
			switch what {
			case "network":
				shows = shows && slices.Contains(c.Networks, value)
			case "volume":
				shows = shows && c.mounts(value)
			case "ancestor":
				i := r.image(value)
				shows = shows && i != nil && c.Image == i.ID
			}
		}
		if !shows {
			continue
		}
		if r.engine == "podman" {
			lines = append(lines, jsonText(map[string]any{"Id": id, "Names": []string{c.Name}, "Labels": c.Labels}))
			continue
		}
		var labels []string
		for _, key := range slices.Sorted(maps.Keys(c.Labels)) {
			labels = append(labels, key+"="+c.Labels[key])
		}
		lines = append(lines, jsonText(map[string]any{"ID": id, "Names": c.Name, "State": status(c), "Labels": strings.Join(labels, ",")}))
	}
	return joinLines(lines)
}

func jsonText(value any) string {
	text, _ := json.Marshal(value)
	return string(text)
}

// inspectEach simulates inspect for containers or networks. If a name is missing, it replays the real engine's error for
// the command in the last arguments.
func inspectEach[T any](r *podRun, names []string, find func(string) *T, tell func(*T) any, recorded ...string) (string, error) {
	all, missing := []any{}, ""
	for _, name := range names {
		if found := find(name); found != nil {
			all = append(all, tell(found))
		} else {
			missing = cmp.Or(missing, name)
		}
	}
	if missing != "" {
		return jsonText(all), r.refused(missing, recorded...)
	}
	return jsonText(all), nil
}

// tell returns the output of inspect for a container.
func (r *podRun) tell(c *Container) any {
	name, ref := c.Name, c.Ref
	if r.engine == "docker" {
		name = "/" + name
	}
	networks := map[string]any{}
	for _, n := range c.Networks {
		networks[n] = map[string]any{}
	}
	restarts := 0
	if c.ends() && c.Running {
		restarts = 1
	}
	policy, count, _ := strings.Cut(c.Restart, ":")
	retries, _ := strconv.Atoi(count)
	return map[string]any{
		"Id": c.ID, "Name": name, "Image": r.sha(c.Image), "RestartCount": restarts,
		"Config": map[string]any{"Image": ref, "Cmd": c.Cmd, "Env": c.Env, "Labels": c.Labels},
		"State":  map[string]any{"Running": c.Running && (!c.Paused || r.engine == "docker"), "Paused": c.Paused, "Status": status(c), "ExitCode": c.Code},
		"HostConfig": map[string]any{
			"NetworkMode": c.Mode, "RestartPolicy": map[string]any{"Name": policy, "MaximumRetryCount": retries}, "PortBindings": c.portBindings(),
		},
		"Mounts": c.mounted(), "NetworkSettings": map[string]any{"Networks": networks},
	}
}

// portBindings returns the published ports, keyed by the container's port.
func (c *Container) portBindings() map[string][]map[string]string {
	ports := map[string][]map[string]string{}
	for _, text := range c.Ports {
		host, in, _ := cutLast(text, ":")
		if !strings.Contains(in, "/") {
			in += "/tcp"
		}
		ip, n, found := cutLast(host, ":")
		if !found {
			ip, n = "", host
		}
		ports[in] = append(ports[in], map[string]string{"HostIp": ip, "HostPort": n})
	}
	return ports
}

// mounted returns the container's mounts in the format of inspect, including its anonymous volume.
func (c *Container) mounted() []map[string]any {
	mounts := []map[string]any{}
	for _, text := range c.Mounts {
		m := map[string]any{"RW": !strings.Contains(text, ",readonly")}
		for key, value := range pairs(strings.Split(text, ","), "=") {
			if field, ok := map[string]string{"type": "Type", "target": "Destination", "source": "Source"}[key]; ok {
				m[field] = value
			}
		}
		if m["Type"] == "volume" {
			m["Name"] = m["Source"]
		}
		mounts = append(mounts, m)
	}
	if c.Anonymous != "" {
		mounts = append(mounts, map[string]any{"Type": "volume", "Name": c.Anonymous, "Destination": "/data", "RW": true})
	}
	return mounts
}

func status(c *Container) string {
	switch {
	case c.Paused:
		return "paused"
	case c.Running:
		return "running"
	}
	return "exited"
}

func cutLast(s, sep string) (before, after string, found bool) {
	i := strings.LastIndex(s, sep)
	if i < 0 {
		return s, "", false
	}
	return s[:i], s[i+1:], true
}

func (r *podRun) inspectImage(format, name string) (string, error) {
	i := r.image(name)
	switch {
	case i == nil:
		return "", r.refused(name, "image", "inspect", "--format", "{{.Id}}", "none")
	case format == "":
		var digests []string
		if r.e.Registry[name] != nil {
			digests = []string{fmt.Sprintf("%s@sha256:%x", name, sha256.Sum256([]byte(i.ID)))}
		}
		return jsonText([]any{map[string]any{"Id": r.sha(i.ID), "RepoDigests": digests}}), nil
	case format == "{{.Id}}":
		return r.sha(i.ID) + "\n", nil
	case format == "{{json .Config.Volumes}}" && i.Volume:
		return `{"/data":{}}` + "\n", nil
	case format == "{{json .Config.Volumes}}":
		return "null\n", nil
	case format == "{{json .RepoTags}}":
		return jsonText(i.Names) + "\n", nil
	}
	return jsonText(i.Labels) + "\n", nil
}

// tellNetwork returns the output of inspect for a network.
func (r *podRun) tellNetwork(n *Network) any {
	subnets := []map[string]string{}
	if n.Subnet != "" {
		subnets = append(subnets, map[string]string{"subnet": n.Subnet, "gateway": n.Gateway})
	}
	if r.engine == "docker" {
		return map[string]any{"Name": n.Name, "Id": n.ID, "Driver": n.Driver, "Internal": n.Internal, "Labels": n.Labels, "Options": n.Options, "IPAM": map[string]any{"Config": subnets}}
	}
	return map[string]any{"name": n.Name, "id": n.ID, "driver": n.Driver, "internal": n.Internal, "labels": n.Labels, "options": n.Options, "subnets": subnets}
}

// listTags returns a line "TAG ID" for each tag of each image.
func (r *podRun) listTags() string {
	var lines []string
	for id, i := range r.e.Images {
		for _, name := range i.Names {
			lines = append(lines, name+" "+r.sha(id))
		}
	}
	slices.Sort(lines)
	return joinLines(lines)
}
