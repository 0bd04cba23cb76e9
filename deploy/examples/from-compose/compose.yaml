# The application of docs/move-in.md, before the move. The
# other files in this folder are the same services on Kubernetes.
services:
  api:
    image: acme/api:2.1.0-20260101000000
    environment:
      HAB_LICENSE: accept-no-persist
      HAB_API: |
        page_size = 50

  web:
    image: acme/web:1.4.0-20260101000000
    command: --peer api --bind api:api.default
    environment:
      HAB_LICENSE: accept-no-persist
      HAB_WEB: |
        greeting = "Hello"
    depends_on: [api]

  proxy:
    image: acme/proxy:1.0.0-20260101000000
    command: --peer api --bind backend:web.default
    environment:
      HAB_LICENSE: accept-no-persist
    ports: ["80:8000"]
    depends_on: [web]
