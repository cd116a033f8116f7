package servers

import "golem/internal/pattern"

//nolint:misspell // mosquitto is a package
var _ = add(&Server{
	Name: "Mosquitto", Units: "mosquitto", Settings: "/etc/mosquitto/mosquitto.conf", Loads: pattern.Of(`^\s*(password|acl|psk)_file\s`),
	Load: Load{Unasked: Reload, Reach: SomeSettings},
	Log:  Log{Refuses: pattern.Of(`error found at`), Skips: pattern.Of(`error opening (password|acl) file`)},
})
