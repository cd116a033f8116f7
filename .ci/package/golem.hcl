# What holds for every scroll on this host. A scroll's own policy goes before this one.
# golem explain policy says more.

# policy {
#   on_exhaust = "rollback" # or "keep": what is done stays when its leaf fails
#   timeout    = "10m"      # for one command
#   retry {
#     max_attempts = 5
#     max_elapsed  = "2m"
#   }
# }

# Older revisions go by themselves, but for the newest 50 of each scroll. What an undo needs never goes, nor do backups.
retention {
  keep      = "90d"
  revisions = 50
}

# The services that golem upgrade leaves running, and the packages whose upgrade it never rolls back by itself.
# upgrade {
#   never_restart = ["runner-*"]
#   converts_data = ["forgejo"]
# }

# Who hears of a run that failed while nobody watched. The command reads the report as JSON.
# on_failure = ["sh", "-c", "golem report - | mail -s 'golem failed' root"]
# on_failure = ["curl", "-fsS", "-H", "Content-Type: application/json", "--data-binary", "@-", "https://hooks.example.com/golem"]
