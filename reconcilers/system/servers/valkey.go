package servers

var _ = Add(&Server{
	Name: "Valkey", Units: "valkey-server", Settings: "/etc/valkey/valkey.conf",
	Load: Load{Reach: NoSettings},
})
