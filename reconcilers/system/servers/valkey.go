package servers

var _ = add(&Server{
	Name: "Valkey", Units: "valkey-server", Settings: "/etc/valkey/valkey.conf",
	Load: Load{Reach: NoSettings},
})
