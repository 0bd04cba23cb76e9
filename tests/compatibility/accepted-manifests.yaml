# Differences between the last release and this tree in what `new` prints for an empty namespace.
#
#   difference     the line that the test reports; * stands for any text
#   reason         why pipelines that create a namespace get another manifest
#   upgrade-note   a quotation from docs/upgrade-uninstall.md; required if a client could notice the difference
- difference: "new core/redis/* --topology=leader*: */redis spec template spec containers redis readinessProbe exec command: *"
  reason: The command ends after the probe's timeout, even under a kubelet that ignores it. Its result is otherwise the same.
  upgrade-note: A new Redis group's readiness command now ends after 5 seconds.
- difference: "new core/redis/* --topology=leader*: * annotations habitat.sh/leader-unhealthy-after: absent -> *"
  reason: A leader whose volume refuses writes would otherwise stay the leader.
  upgrade-note: With `appendonly`, that group also [replaces a leader that is not Ready]
- difference: "*: ConfigMap/postgresql-hooks-*"
  reason: The hooks replace a leader with a frozen volume, and keep commits when a leader returns. Each version has its own name.
  upgrade-note: "The next run of `new` for PostgreSQL starts a rollout"
- difference: "* volumes hooks configMap *"
  reason: The volume names the ConfigMap of those hooks, which has one more file.
