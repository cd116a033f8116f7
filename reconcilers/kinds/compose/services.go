package compose

import "slices"

// byStrength orders the actions from least to most disruptive. If a service needs several, the most disruptive wins.
var byStrength = []verb{verbStart, verbRestart, verbStop, verbRecreate, verbRemove}

// act plans an action for a service, or adds a reason to its action.
func (c *change) act(name string, v verb, reason string) *action {
	if now := c.From.Services[name]; !now.exists() || (v == verbRestart && !now.has(statusUp)) {
		v = verbStart
	}
	a := c.Actions[name]
	if a == nil {
		a = &action{Verb: v}
		c.Actions[name] = a
	}
	if slices.Index(byStrength, v) > slices.Index(byStrength, a.Verb) {
		a.Verb = v
	}
	if !slices.Contains(a.reasons, reason) {
		a.reasons = append(a.reasons, reason)
	}
	return a
}

// changedNetworks lists the networks that must be created again, because docker cannot change a network.
func (c *change) changedNetworks() []string {
	return slices.DeleteFunc(changedKeys(c.From.Networks, c.To.Networks), func(name string) bool {
		return c.From.Networks[name] == "" || c.To.Networks[name] == ""
	})
}

// addFollowers plans to recreate or restart the services that are affected indirectly: their network is recreated,
// another service rebuilds their image, or they are tied to a service that restarts.
func (c *change) addFollowers() {
	for _, name := range slices.Concat(c.To.startOrder()...) {
		s, now := c.To.Services[name], c.From.Services[name]
		if !now.exists() {
			continue
		}
		for _, network := range c.changedNetworks() {
			if slices.Contains(s.Networks, network) {
				c.act(name, verbRecreate, "the network "+network+" changes")
			}
		}
		if builder := c.builderOf(s.Image); builder != "" && s.Context == "" {
			c.act(name, verbRecreate, "it has the image that "+builder+" builds")
		}
		for _, other := range c.starting() {
			switch tie := s.Needs[other]; {
			case tie.Joins && c.creates(other):
				c.act(name, verbRecreate, "it is attached to the container of "+other)
			case tie.Restart && now.has(statusUp):
				c.act(name, verbRestart, "it restarts with "+other)
			}
		}
	}
}

// builderOf returns the service whose action builds an image; "" for none.
func (c *change) builderOf(image string) string {
	for _, name := range c.services() {
		if c.Actions[name].Build && c.To.Services[name].Image == image {
			return name
		}
	}
	return ""
}

// startOrder groups the services so that each depends only on those of earlier groups.
func (p project) startOrder() (groups [][]string) {
	for waiting := p.names(); len(waiting) > 0; {
		ready := slices.DeleteFunc(slices.Clone(waiting), func(name string) bool {
			return slices.ContainsFunc(waiting, func(other string) bool {
				_, needs := p.Services[name].Needs[other]
				return needs
			})
		})
		if len(ready) == 0 {
			return append(groups, waiting) // compose refuses a cycle, but containers of two versions may form one
		}
		groups = append(groups, ready)
		waiting = slices.DeleteFunc(waiting, func(name string) bool { return slices.Contains(ready, name) })
	}
	return groups
}
