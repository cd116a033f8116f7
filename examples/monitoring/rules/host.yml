groups:
  - name: host
    rules:
      - alert: TargetDown
        expr: up == 0
        for: 5m
        annotations:
          summary: "{{ $labels.job }} does not answer."
      - alert: DiskAlmostFull
        expr: node_filesystem_avail_bytes / node_filesystem_size_bytes < 0.1 and node_filesystem_readonly == 0
        for: 15m
        annotations:
          summary: "Less than a tenth of {{ $labels.mountpoint }} is free."
