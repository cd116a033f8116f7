scroll "db" {
  source = ".\\modules\\db"
}
