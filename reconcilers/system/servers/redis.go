package servers

var _ = Add(&Server{
	Name: "Redis", Units: "redis-server", Settings: "/etc/redis/redis.conf",
	Load: Load{Reach: NoSettings},
})
