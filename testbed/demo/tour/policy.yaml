apiVersion: policy.habitat.sh/v1
kind: Policy
rules:
  - name: platform
    defaults: {log-format: json}
    deny: {channel: [unstable]}
