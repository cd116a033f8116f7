# Prometheus with Alertmanager, and the metrics of this host and of golem. All listen on the loopback address only.
name = "monitoring"

variable "webhook" {
  description = "The URL to which Alertmanager posts alerts. Without one, it only lists them."
  type        = string
  default     = null
}

variable "retention" {
  description = "How long Prometheus keeps metrics."
  type        = string
  default     = "90d"
}

locals {
  addresses = { prometheus = "127.0.0.1:9090", alertmanager = "127.0.0.1:9093", node = "127.0.0.1:9100" }
}

# In each leaf, the command line comes before the package, so that no server ever listens on all addresses.
scroll "node" {
  file "/etc/default/prometheus-node-exporter" {
    content = "ARGS=\"--web.listen-address=${local.addresses.node}\"\n"
  }
  apt "prometheus-node-exporter" { recommends = false }
  dataset "node" { ignore = ["/var/lib/prometheus/node-exporter"] }
  service "prometheus-node-exporter" {
    state      = "running"
    restart_on = ["/etc/default/prometheus-node-exporter"]
  }
  process "golem-metrics" {
    command  = ["golem", "status", "--prometheus", "--out", "/var/lib/prometheus/node-exporter/golem.prom"]
    schedule = "*:0/5"
  }
  check "http" { url = "http://${local.addresses.node}/" }
}

scroll "alertmanager" {
  file "/etc/default/prometheus-alertmanager" {
    content = "ARGS=\"--web.listen-address=${local.addresses.alertmanager} --cluster.listen-address=\"\n"
  }
  file "/etc/prometheus/alertmanager.yml" {
    content = yamlencode({
      route     = { receiver = "admins", group_wait = "10s" }
      receivers = [{ name = "admins", webhook_configs = var.webhook == null ? [] : [{ url = var.webhook }] }]
    })
  }
  apt "prometheus-alertmanager" { recommends = false }
  dataset "silences" {
    paths = ["/var/lib/prometheus/alertmanager"]
    stop  = ["prometheus-alertmanager"]
  }
  service "prometheus-alertmanager" {
    state      = "running"
    reload_on  = ["/etc/prometheus/alertmanager.yml"]
    restart_on = ["/etc/default/prometheus-alertmanager"]
  }
  check "http" { url = "http://${local.addresses.alertmanager}/-/ready" }
}

scroll "prometheus" {
  file "/etc/default/prometheus" {
    content = "ARGS=\"--web.listen-address=${local.addresses.prometheus} --storage.tsdb.retention.time=${var.retention}\"\n"
  }
  apt "prometheus" { recommends = false }
  dataset "metrics" {
    paths = ["/var/lib/prometheus/metrics2"]
    stop  = ["prometheus"]
  }
  file "rules" {
    for_each = fileset("${path.module}/rules", "*.yml")
    path     = "/etc/prometheus/rules/${each.key}"
    source   = "${path.module}/rules/${each.key}"
  }
  file "/etc/prometheus/prometheus.yml" {
    content = yamlencode({
      global         = { scrape_interval = "15s", evaluation_interval = "15s" }
      rule_files     = ["/etc/prometheus/rules/*.yml"]
      alerting       = { alertmanagers = [{ static_configs = [{ targets = [local.addresses.alertmanager] }] }] }
      scrape_configs = [for job, address in local.addresses : { job_name = job, static_configs = [{ targets = [address] }] }]
    })
  }
  service "prometheus" {
    state      = "running"
    reload_on  = ["/etc/prometheus/prometheus.yml", "/etc/prometheus/rules"]
    restart_on = ["/etc/default/prometheus"]
  }
  check "http" { url = "http://${local.addresses.prometheus}/-/ready" }
}
