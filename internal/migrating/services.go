package migrating

import "golem/reconcilers/host"

const servicesKey = "the services that may migrate at their start"

// SetServices names the services whose packages this run has upgraded to a version that may migrate data.
func SetServices(h *host.Host, units []string) {
	*host.Remember(&h.Cache, servicesKey, func() *[]string { return new([]string) }) = units
}

// Services returns the value of the last SetServices.
func Services(h *host.Host) []string {
	if units, isSet := h.Cache.Recall(servicesKey).(*[]string); isSet {
		return *units
	}
	return nil
}
