package servers

import (
	"slices"
	"strings"

	"golem/internal/pattern"
)

var squid = &Server{
	Name: "Squid", Units: "squid", Settings: "/etc/squid/squid.conf", Loads: pattern.Of(`^\s*acl\s`),
	Load: Load{
		Unasked: Reload, Reach: SomeSettings, Syntax: wordSyntax,
		// In main.cc, SquidMain and mainInitialize apply these, and mainReconfigureFinish does not. squid.conf.documented marks only one.
		Starts: []Start{
			{What: "`workers`, `max_filedescriptors`, its user and directories", Names: "workers max_filedescriptors chroot coredump_dir " +
				"pid_filename cache_effective_user cache_effective_group"},
			{What: "a new or removed `cache_dir`", Find: squidChangedStores},
			{What: "the layout of its caches and tables", Names: "*_replacement_policy memory_cache_shared shared_* sslproxy_session_cache_size " +
				"store_avg_object_size store_objects_per_bucket client_db"},
		},
		// Squid consults these for each request, or mainReconfigureFinish sets their modules up again.
		Reloads: "include acl *_access *_port *_timeout *_ttl *_lifetime *_log *_program *_children *_extras *_bypass *_size *_hostname " +
			"auth_* authenticate_* external_acl_type deny_info *_direct cache cache_dir cache_mem cache_mgr cache_peer* cache_swap_* cachemgr_passwd " +
			"neighbor_type_domain refresh_* store_miss send_hit quick_abort_* read_ahead_gap range_offset_limit collapsed_forwarding offline_mode " +
			"maximum_* minimum_* memory_cache_mode memory_pools* request_* reply_* via forwarded_for follow_x_forwarded_for *_uses_indirect_client " +
			"httpd_* host_verify_strict uri_whitespace relaxed_header_parser check_hostnames allow_underscore note " +
			"log* debug_options strip_query_terms buffered_logs stats_collection mime_table umask " +
			"err* email_err_data mail_* icon_directory short_icon_urls global_internal_static hostname_aliases " +
			"dns_* hosts_file append_domain ipcache_* tcp_* udp_* client_* server_* *_pconn* pconn_* persistent_* half_closed_clients " +
			"forward_* connect_* retry_on_error pipeline_prefetch happy_eyeballs_* ftp_* delay_* response_delay_* " +
			"icap_* adaptation_* url_rewrite_* store_id_* tls_outgoing_options ssl_bump sslproxy_cert_* pinger_enable",
		// mainReconfigureStart closes the ports, and mainReconfigureFinish opens them after it has read the settings.
		Costs: []Cost{{Loss: "closes its ports for a moment"}},
	},
	Log: Log{Skips: pattern.Of(`cannot bind socket`)},
	Tests: []ConfigTest{{
		Name: "squid", Command: "/usr/sbin/squid -k parse", Unit: "squid.service", Options: "-f -n", Reads: "/etc/squid", AnyExit: true,
		Fatal:     pattern.Of(`(FATAL: Bungled .*|ERROR: unrecognized .*|FATAL: .*)`),
		Tolerated: pattern.Of(`(\S+ unrecognized: .*|ERROR: Can not open file .*)`),
	}},
	Processes: "squid", Caches: alwaysCaches,
}

var _ = Add(squid)

// squidChangedStores returns the changes of `cache_dir`, except those of the size and options of a store with one file for each object.
func squidChangedStores(c *Change) ([]Setting, error) {
	layouts := func(all Settings) Settings {
		const size, options = 2, 5 // cache_dir TYPE PATH SIZE L1 L2 OPTION...
		stores := all.Named("cache_dir")
		for i, s := range stores {
			if words := s.Words(); len(words) >= options && words[0] != "rock" {
				stores[i].Value = strings.Join(slices.Concat(words[:size], words[size+1:options]), " ")
			}
		}
		return stores
	}
	return layouts(c.Before).differingFrom(layouts(c.After)), nil
}
