file "/a" {
  content = <<ONE
a
ONE
}

file "/b" {
  content = <<-EOF
    b
  EOT
}
