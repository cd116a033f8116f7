package effect

import (
	"slices"
	"testing"
)

func TestOnlyTheTablesThatPostmapBuildsAreFound(t *testing.T) {
	got := tablesIn(`alias_maps = hash:/etc/aliases, nis:mail.aliases
alias_database = hash:/etc/aliases
# canonical_maps = hash:/etc/postfix/canonical
relay_domains = hash:/etc/postfix/old
relay_domains = texthash:/etc/postfix/relay, regexp:/etc/postfix/more
smtp_tls_session_cache_database = btree:/etc/postfix/cache
smtpd_recipient_restrictions = permit_mynetworks,
# a comment between two lines
    check_sender_access proxy:lmdb:${config_directory}/senders
`)
	if want := []table{{"hash", "/etc/aliases", true}, {"lmdb", "/etc/postfix/senders", false}}; !slices.Equal(got, want) {
		t.Errorf("the tables are %v, want %v", got, want)
	}
}
