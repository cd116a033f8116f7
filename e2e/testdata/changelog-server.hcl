
# The modules that the example server of 1.6.0 lacks, and blocks with the faults that the changelog of 2.0.0 names.
data "secret" "token" {}

scroll "ledger" {
  source  = "./modules/mariadb"
  name    = "ledger"
  clients = ["192.0.2.0/24"]
}

scroll "notes" {
  source     = "./modules/app"
  name       = "notes"
  repository = "/srv/repo/notes"
  command    = ["python3", "-m", "http.server", "--bind", "127.0.0.1", "3000"]
  port       = 3000
  static     = { "/files/" = "files" }
  uploads    = "/media/"
}

scroll "notes-site" {
  source     = "./modules/site"
  domains    = ["notes.test"]
  app        = scroll.notes.site
  basic_auth = { ada = "open sesame" }
}

scroll "pull" {
  source     = "./modules/pull"
  repository = "/root/site"
  schedule   = "2199-01-01"
}

scroll "own" {
  file "/etc/token" {
    content = data.secret.token.value
  }

  command "key" {
    run     = ["sh", "-c", "umask 077; echo \"$0 $(date +%N)\" >/etc/key", data.secret.token.value]
    undo    = ["rm", "/etc/key"]
    creates = "/etc/key"
  }
}
