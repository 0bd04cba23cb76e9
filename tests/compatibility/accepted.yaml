# Differences from the last release by which users gain. Empty the lists when you record a release.
#
#   difference     the line that the test reports; * stands for any text
#   upgrade-note   a quotation from CHANGELOG.md, which tells users about it
facts:
  - difference: "command habitat-webhook controller: --short-lease *"
    upgrade-note: Remove the flag. Its times are now the defaults.
  - difference: "command habitat-webhook controller: --lease-* defaults to *"
    upgrade-note: are now 10, 7, and 1 seconds
behavior:
  - difference: 'new *: the images of Deployment redis: * -> nothing*'
    upgrade-note: Add `--storage none`, or write `statefulset/NAME` in the script.
manifests:
  - difference: '* annotations habitat.sh/shutdown-timeout: "8" -> absent'
    upgrade-note: prints no `shutdown-timeout` for a `run` hook without `exec`
  - difference: '* metadata namespace: "shop" -> absent'
    upgrade-note: it names a namespace only with `--namespace`
  - difference: '*: Deployment -> StatefulSet'
    upgrade-note: Add `--storage none`, or write `statefulset/NAME` in the script.
  - difference: '* --topology=leader*: is refused'
    upgrade-note: such as a leader group without `--ready-command`
  - difference: 'new core/* --replicas=3*: is refused'
    upgrade-note: a script creates a workload that would lose data
  - difference: 'new core/* --clustered*: is refused'
    upgrade-note: a script creates a workload that would lose data
  - difference: '*: NetworkPolicy/*: absent -> *'
    upgrade-note: a script creates etcd, Consul, or Elasticsearch for clients in other namespaces
  - difference: '*: Secret/* type: absent -> *'
    upgrade-note: A generated Secret has a `type` of its own
  - difference: '* --storage=1Gi*: Secret/*: absent -> *'
    upgrade-note: A new single Redis, PostgreSQL, MariaDB, or Grafana gets a generated password.
  - difference: '* --storage=1Gi*: * habitat.sh/config-secret: absent -> *'
    upgrade-note: A new single Redis, PostgreSQL, MariaDB, or Grafana gets a generated password.
  - difference: '* --storage=1Gi*: * env *: absent -> *'
    upgrade-note: A new single Redis, PostgreSQL, MariaDB, or Grafana gets a generated password.
  - difference: 'new core/postgresql* --topology=leader*postgresql*-hooks-*'
    upgrade-note: The next run of `new` for a PostgreSQL leader group starts a rollout to new hooks.
  - difference: 'new core/mariadb/*: absent -> *'
    upgrade-note: A new single Redis, PostgreSQL, MariaDB, or Grafana gets a generated password.
  - difference: 'new core/redis/* habitat.sh/leader-unhealthy-after: "25" -> absent'
    upgrade-note: Redis no longer gets `habitat.sh/leader-unhealthy-after`
  - difference: 'new core/redis/* readinessProbe exec command: *'
    upgrade-note: corrects the readiness command
  - difference: 'new core/vault/* capabilities add: absent -> *'
    upgrade-note: Vault gets the capability `IPC_LOCK`
  - difference: 'new core/etcd/* ConfigMap/etcd-cluster data members.env: *'
    upgrade-note: The start script of an etcd cluster names the new page, too, which replaces no pod.
