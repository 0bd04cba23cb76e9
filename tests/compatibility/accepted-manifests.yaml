# Differences between the last release and this tree in what `new` prints for an empty namespace.
#
#   difference     the line that the test reports; * stands for any text
#   reason         why pipelines that create a namespace get another manifest
#   upgrade-note   a quotation from docs/upgrade-uninstall.md; required if a client could notice the difference
- difference: '*unhealthyPodEvictionPolicy: "AlwaysAllow" -> absent'
  reason: With that policy, drains in parallel could evict all pods of a healthy group. 0.8.0 did not print it either.
  upgrade-note: "The output no longer has `unhealthyPodEvictionPolicy: AlwaysAllow`"
- difference: "* annotations new.habitat.sh/recommended: absent -> *"
  reason: Without it, a hook that changes the owner of its directory fails on a new volume. It changes only an empty volume.
