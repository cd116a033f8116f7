package servers

var _ = add(&Server{
	Name: "Redis", Units: "redis-server", Settings: "/etc/redis/redis.conf",
	Load: Load{Reach: NoSettings},
})
