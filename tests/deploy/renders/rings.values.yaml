# Every value about rings: three give the controller more rights, one keeps it away from Supervisors. The tests of
# the admission policies also use this render.
rings:
  shared: [shared.infra, {ring: logs.platform, namespaces: [shop, payments]}]
  gossip: none
  watchSecrets: true
  startRollouts: true
controller:
  allowedMetadataKeys: [example.com/touched]
