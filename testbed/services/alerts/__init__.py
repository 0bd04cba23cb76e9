"""Send the chart's alerts through a real Prometheus and a real Alertmanager."""
