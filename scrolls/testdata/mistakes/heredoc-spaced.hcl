file "/a" {
  content = << EOF
echo hello
EOF
}
