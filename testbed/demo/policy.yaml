apiVersion: policy.habitat.sh/v1
kind: Policy
rules:
  - name: platform
    deny: {channel: [unstable]}
