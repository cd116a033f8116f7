package servers

var _ = Add(&Server{
	Name: "nftables", Units: "nftables", Settings: "/etc/nftables.conf",
	Load: Load{Costs: []Cost{{Loss: "may drop the rules of other programs"}}},
})
