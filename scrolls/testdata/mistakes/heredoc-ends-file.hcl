# with var-file:heredoc.vars
variable "motd" {}
