package servers

var nftables = &Server{
	Name: "nftables", Units: "nftables", Settings: "/etc/nftables.conf",
	Load: Load{Costs: []Cost{{Loss: "may drop the rules of other programs"}}},
	Tests: []ConfigTest{{
		Name: "nftables", Command: "/usr/sbin/nft -c", Unit: "nftables.service", Options: "-f -I", Fallback: "-f /etc/nftables.conf",
		Reads: "/etc/nftables.conf /etc/nftables /etc/nftables.d", Unable: []string{"Operation not permitted", "Unable to initialize Netlink"},
	}},
}

var _ = Add(nftables)
