# Who may use the site: basic_auth and allow.
locals {
  has_passwords = nonsensitive(var.basic_auth != null)
  password_file = "/etc/nginx/golem-${local.name}.htpasswd"
  passwords     = local.has_passwords ? var.basic_auth : {}

  # golem asks for the path health from an address of its own. A proxy on this host comes from 127.0.0.1, and gets no exception.
  check_address = "127.0.0.71"
  health_client = var.health != null && (local.has_passwords || var.allow != null) ? local.check_address : null

  # nginx's {SSHA} is base64(sha1(password + salt) + salt). The salt's first letter, g or hex 67, fills the digest up to
  # seven groups of three bytes. The salt is no random number, so that each plan gives the same file.
  salts   = { for user, _ in local.passwords : user => substr(sha256("${local.name}:${user}"), 0, 15) }
  digests = { for user, password in local.passwords : user => "${sha1("${password}g${local.salts[user]}")}67" }
  base64  = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"
  hashes = {
    for user, digest in local.digests : user => format("{SSHA}%s%s", join("", [
      for pair in setproduct(range(0, 42, 6), [262144, 4096, 64, 1]) :
      substr(local.base64, floor(parseint(substr(digest, pair[0], 6), 16) / pair[1]) % 64, 1)
    ]), base64encode(local.salts[user]))
  }

  crypt_hash = "^\\$(?:2[aby]|5|6|y|apr1)\\$[\\w./=$]{22,}$" # as from htpasswd -B or mkpasswd
  password_lines = join("", [
    for user, password in local.passwords : # htpasswd prints the user's name before the hash
    "${user}:${try(regex(local.crypt_hash, trimprefix(password, "${user}:")), local.hashes[user])}\n"
  ])
}
