# Helm values that install only the core: injection, the policy, ring keys, peers, and the headless Service of each ring.
# docs/install.md says what a team loses. To limit the installation to some namespaces, too, add watchNamespaces.
admission:
  rolloutGuard: false
serve:
  events: false
controller:
  injectionCheck: false
rings:
  gossip: none
  watchConfigMaps: false
  adoptKeys: []
