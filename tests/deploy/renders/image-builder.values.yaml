# Missing images are made, with private packages, a push secret and a certificate authority.
follow:
  enabled: true
  builderTokenSecret: builder
  registries: ["registry.example.com:5000"]
  caConfigMap: authorities
images:
  build: true
  origins: [acme, shop]
  pushSecret: pusher
  env: {HTTPS_PROXY: "http://proxy.example.com:3128"}
rings:
  startRollouts: true
