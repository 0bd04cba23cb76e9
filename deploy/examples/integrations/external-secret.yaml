# Render a user.toml from the SecretStore `store`. `toJson` quotes the value, so that it stays valid TOML. See
# docs/integrations.md.
apiVersion: external-secrets.io/v1
kind: ExternalSecret
metadata: {name: web-config}
spec:
  refreshInterval: 1h
  secretStoreRef: {name: store}
  data:
    - {secretKey: password, remoteRef: {key: web, property: password}}
  target:
    template:
      data:
        user.toml: |
          password = {{ .password | toJson }}
