# Every value about rings: three give the controller more rights, one keeps it away from Supervisors.
rings:
  shared: [shared.infra]
  gossip: none
  watchSecrets: true
  startRollouts: true
