# A configuration to start with. As targets, list the addresses that you gave to --metrics.
# Prometheus only shows the alerts; add an Alertmanager to send them to people.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - mpcomm.rules.yml

scrape_configs:
  # The rules and the dashboard look for this name.
  - job_name: mpcomm
    static_configs:
      - targets:
          - 127.0.0.1:9464
          - 127.0.0.1:9465
