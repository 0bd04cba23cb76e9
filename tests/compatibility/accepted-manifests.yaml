# Differences between the last release and this tree in what `new` prints for an empty namespace.
#
#   difference     the line that the test reports; * stands for any text
#   reason         why pipelines that create a namespace get another manifest
#   upgrade-note   a quotation from docs/upgrade-uninstall.md; required if a client could notice the difference
- difference: "*unhealthyPodEvictionPolicy*"
  reason: A broken pod whose data is on a claim, or that is the only pod, no longer blocks every drain.
  upgrade-note: A drain can now evict its pods that are not Ready
- difference: "*habitat.sh/leader-fenced-after*"
  reason: Redis fails over as fast in a large ring as in a small one.
  upgrade-note: Redis has the annotation `habitat.sh/leader-fenced-after`
