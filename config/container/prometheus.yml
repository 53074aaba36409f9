global: { scrape_interval: 15s, evaluation_interval: 15s }
rule_files: [../prometheus/alerts.yml]
scrape_configs:
  - job_name: kvstore
    static_configs:
      - targets: ["store1:7402", "store2:7402", "store3:7402"]
