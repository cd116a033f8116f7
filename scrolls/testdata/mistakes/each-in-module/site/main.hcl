file "/a" {
  content = each.key
}
