package container

import (
	"crypto/sha256"
	"fmt"
)

// A cniNetwork is podman 3's output of "network inspect": the network's CNI configuration file.
type cniNetwork struct {
	Args struct {
		Labels map[string]string `json:"podman_labels"`
	}
	Plugins []struct {
		Type, Bridge string
		IsGateway    bool
		IPAM         struct{ Ranges [][]subnet }
	}
}

// complete fills a network's fields from its CNI configuration, if it has one. The id is the hash of the name.
func (n *network) complete() {
	if n.ID != "" || len(n.Plugins) == 0 {
		return
	}
	main := n.Plugins[0]
	n.ID, n.Labels, n.Driver, n.Interface = fmt.Sprintf("%x", sha256.Sum256([]byte(n.Name))), n.Args.Labels, main.Type, main.Bridge
	n.Internal = main.Type == "bridge" && !main.IsGateway
	for _, some := range main.IPAM.Ranges {
		n.Subnets = append(n.Subnets, some...)
	}
}
