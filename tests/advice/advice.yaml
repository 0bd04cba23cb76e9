# Every note, warning, and finding that names a flag, an annotation, or a command, and what else that step changes.
# test_advice.py compares `advice` with the source, and prints the lines to change. The judgments are model-labelled.
#
# A step that is only described, such as "scale to 0 and back", is not found. Refusals of an invalid policy, help texts,
# and the comments in a generated manifest are not listed.
#
# Every annotation, and every flag of `new` that changes the manifest's pods, edits the pod template. That starts a
# rollout, which deletes all data that is neither on a claim nor copied by a leader group. If it stops all pods of a
# ring at once, it also deletes the values of `hab config apply`. `also` has the effects beyond that.
#
# `followed` names a file, and a scenario in it, that takes the step and then checks a client. "(new)" means that the
# workload has the setting from its start, so adding it to a running one is untried in that scenario.
# "once on nodes" means that the step was followed once on real nodes to a served client, without a scenario that
# repeats it. Before a scenario with "(new)", it means that this run changed an existing workload.
# "never" means that the step has not led to a served client. The reason follows after a comma.

changes:
  # Flags of `new`
  --accept-license:
    also: Nothing.
    followed: testbed/services/workload.py in every scenario (new)
  --assume-new:
    also: Applied to a workload with data, the manifest can erase that data. kubectl refuses its passwords.
    followed: testbed/services/workload.py in most scenarios (new)
  --bind:
    also: It replaces all binds of the running workload. The service waits for each provider.
    followed: once on nodes
  --clustered:
    also: It prints a StatefulSet with claims. `new` refuses it for a running workload, so the cluster starts empty.
    followed: once on nodes, under another name, and without copying data
  --config:
    also: A setting that the next line omits is removed. `new` refuses one that changes the format of running data.
    followed: testbed/services/edits.py edit/one-to-three
  --config-from-secret:
    also: The pods wait for that Secret. A database that exists keeps the password that it has stored.
    followed: testbed/services/procedures/data.py procedures/public-password
  --group:
    also: New pods of a running leader group cannot join the old ones, so its rollout stalls.
    followed: testbed/services/postgresql_lifecycle.py postgresql/move (new)
  --image:
    also: An older release may not read the data of a newer one.
    followed: testbed/services/workload.py in every scenario (new)
  --keep-var:
    also: The first pods with it start with an empty var, unless an earlier mount has left files on the claim.
    followed: >-
      once on nodes, and in testbed/services/hazards/postgresql_volumes.py hazards/postgresql-volume/frozen/data-and-var
      (new)
  --name:
    also: The workload starts empty, under another address, and in a group of its own if it has data.
    followed: testbed/services/postgresql_lifecycle.py postgresql/move
  --namespace:
    also: If that namespace lacks the workload, it counts as new, and gets every default.
    followed: testbed/services/new_again.py new-again
  --no-keep-var:
    also: New pods start with an empty var. `new` refuses it if a running, known plan has its data there.
    followed: once on nodes
  --no-recommended:
    also: A new workload gets no preset, such as a login, and no marker that gives its volume to the service's user.
    followed: once on nodes
  --offline:
    also: The manifest keeps no edits of a running workload. For one with data, `new` stops.
    followed: testbed/services/workload.py in most scenarios (new)
  --package-hooks:
    also: The public hooks of PostgreSQL never promote a follower. `new` refuses it for a group that has our hooks.
    followed: once on nodes, and in testbed/services/postgresql_lifecycle.py postgresql/move (new)
  --ready-command:
    also: In a leader group, any command counts as a check of replication, which ends the warnings about its data.
    followed: once on nodes, and in testbed/services/edits.py edit/standalone-to-leader (new)
  --recommended:
    also: It adopts all presets at once, such as RabbitMQ's login, etcd's compaction, and Elasticsearch's open address.
    followed: once on nodes
  --replicas:
    also: Fewer standalone pods no longer serve the data of the removed ones. A cluster gets another list of members.
    followed: testbed/services/edits.py edit/one-to-three
  --restricted:
    also: The service runs as another user, with a read-only root file system. A new workload gets a closed gateway.
    followed: once on nodes, and in testbed/services/configuration.py config/rollout/configmap (new)
  --secret:
    also: It can close the gateway. A database that exists keeps the password that it has stored.
    followed: once on nodes
  --storage:
    also: It prints a StatefulSet with empty claims. With none, a rollout erases the data of a Deployment.
    followed: testbed/services/procedures/data.py procedures/move-to-volume
  --topology: &topology
    also: With leader, the data of one pod replaces that of the others. With standalone, the pods stop sharing theirs.
    followed: testbed/services/edits.py edit/standalone-to-leader

  # Annotations, labels, and fields of a pod
  command:
    also: >-
      The package and the flags in the old command are gone, so the pod can get another group or topology. A command
      that needs no shell makes the webhook ignore the default for gateway-auth.
    followed: once on nodes
  habitat.sh/bind:
    also: The service waits for each provider. A bind to a Service needs the controller, and no gateway-auth-secret.
    followed: testbed/services/bind_edits.py binds/edit/second-port
  habitat.sh/binding-mode:
    also: With relaxed, the service starts without its provider, and may be Ready although it cannot serve.
    followed: once on nodes, where the client was served only after the provider had started
  habitat.sh/channel:
    also: With an update strategy, running pods install the newest release of that channel.
    followed: once on nodes, without a Builder that offers an update
  habitat.sh/checks-replication:
    also: It ends the warnings about data, whether or not it is true. Followers never count as passive.
    followed: once on nodes, and in testbed/services/hazards/followers.py hazards/first-copy/delete (new)
  habitat.sh/config:
    also: Everyone who may read the pod sees the values.
    followed: testbed/services/bind_edits.py binds/edit/external-name
  habitat.sh/config-from-env:
    also: The image needs a shell. An open gateway shows the values.
    followed: once on nodes, and in testbed/services/config_from_env.py from-env/rotation (new)
  habitat.sh/config-map: &source
    also: A pod can have only one of config-map and config-secret. Applied values still override the file.
    followed: once on nodes, and in testbed/services/configuration.py config/rollout (new)
  habitat.sh/config-secret: *source
  habitat.sh/config-update:
    also: With live, a wrong value reaches all running pods.
    followed: testbed/services/configuration.py config/live/reconfigure (new)
  habitat.sh/data-volume:
    also: >-
      The volume's root becomes the data directory, whatever else it has, and the present data is not copied. A pod
      without fsGroup gets one, which changes the group of the volume's files.
    followed: once on nodes, and in testbed/services/edits.py edit/statefulset/ring (new)
  habitat.sh/discovery:
    also: >-
      With services, the pod gets no applied values or uploaded files, and svc.members has only itself. A change
      between external and managed moves it to another ring. With external or none, it has no managed key or token.
    followed: testbed/services/peerless.py peerless/default, as a default of the namespace
  habitat.sh/entrypoint:
    also: Unless the command needs a shell, the webhook ignores the default for gateway-auth, and adds no script.
    followed: once on nodes, and in testbed/services/config_from_env.py from-env/wrapper (new)
  habitat.sh/files-secret:
    also: The image needs a shell. Changes reach only new pods.
    followed: once on nodes, and in testbed/services/configuration.py config/rollout/file (new)
  habitat.sh/gateway-auth:
    also: With none, any pod can read the service's configuration, and what the others of its ring export.
    followed: testbed/services/gateway.py gateway/turn-off, as a default of the namespace
  habitat.sh/gateway-auth-secret:
    also: In a managed ring, it ends healing, the leader label, and binds to Services. The probes need a shell.
    followed: once on nodes
  habitat.sh/group: &membership
    also: New pods of a leader group cannot join the old ones. Binds to the old group find no member.
    followed: testbed/services/edits.py edit/statefulset/group/move
  habitat.sh/inject: &injection
    also: >-
      The new pods get the defaults and the rules of the policy. A label on a namespace affects all its workloads. The
      pods that were not injected have not used data-volume, so their data is lost, without a warning.
    followed: once on nodes
  habitat.sh/injection:
    <<: *injection
    followed: once on nodes, and in testbed/services/installation/readme.py installation/readme (new)
  habitat.sh/leader-appointment:
    also: With none, the Supervisors elect at random, even a member without the data.
    followed: once on nodes
  habitat.sh/leader-fenced-after:
    also: If the leader does not refuse writes by then, two pods accept them.
    followed: >-
      once on nodes, and in testbed/services/availability.py availability/public-redis/node-dies (new), as `new` prints
      it
  habitat.sh/license:
    also: Nothing.
    followed: once on nodes, and in testbed/services/workload.py in every scenario (new)
  habitat.sh/org: {<<: *membership, followed: once on nodes}
  habitat.sh/package: &service
    also: >-
      Another name of the service means another group and another data directory. If it turns on injection, the data of
      the running pods is lost, as with habitat.sh/inject.
    followed: once on nodes, and in testbed/services/own_builder.py own-builder/pods (new)
  habitat.sh/peer:
    also: It implies discovery external, so the pod leaves its ring, and has no managed key or token.
    followed: once on nodes, by removing it
  habitat.sh/pre-stop-sleep:
    also: The sleep is part of the grace period, so the service has less time to stop.
    followed: once on nodes
  habitat.sh/probes:
    also: >-
      With none, a pod is Ready before its service serves, and a hung Supervisor is not restarted. A Supervisor without
      a service is Ready, too, and `status` reports nothing.
    followed: never, because it is advised only for a Supervisor whose services are loaded later
  habitat.sh/ready-port:
    also: >-
      With none, the webhook ignores the default for gateway-auth, so the gateway opens. With a port, that default
      stays, and its probes still need a shell. A pod that never opens the port is never Ready.
    followed: once on nodes, and in testbed/services/web.py web/slow-start (new), with the port that `new` prints
  habitat.sh/restart-delay:
    also: A Supervisor before 1.6.491 exits. A crashed service is down for that time.
    followed: once on nodes, and in testbed/services/probes.py gateway/cost (new), only to a Ready pod
  habitat.sh/ring:
    also: The new pods get another key, and lose their binds to groups and the applied values of the old ring.
    followed: testbed/services/edits.py edit/statefulset/ring/move
  habitat.sh/ring-key:
    also: Pods with different keys cannot join each other. A ring gets its first key only after all pods have stopped.
    followed: testbed/services/procedures/keys.py procedures/keys/own
  habitat.sh/service:
    <<: *service
    followed: once on nodes, and in testbed/services/workload.py in every scenario (new)
  habitat.sh/shutdown-timeout:
    also: A pod can take that long to stop, within its grace period.
    followed: once on nodes, and in testbed/services/stopping.py stop/timeout (new)
  habitat.sh/stateless:
    also: >-
      An empty member can lead, and the others copy it. The pod gets the short liveness probe, the autoscaler may
      evict it, and all warnings about its data end, including those about this edit.
    followed: once on nodes, and in testbed/services/edits.py edit/stateless-ring (new)
  habitat.sh/topology: *topology
  habitat.sh/update-strategy:
    also: Packages change in running pods, without a rollout that could stop a bad release.
    followed: once on nodes, by removing it
  habitat.sh/wait-for-ring:
    also: The image needs a shell. A start can take 30 seconds longer.
    followed: testbed/services/applied.py applied/timing
  karpenter.sh/do-not-disrupt:
    also: Karpenter no longer upgrades or consolidates the node.
    followed: never, because it needs a node of Karpenter

  # Flags of the Supervisor, which advice removes or respells
  --auto-update: &plain {also: Nothing., followed: once on nodes}
  --ca-certs: &tls
    also: >-
      Without the flag, any pod can read the configuration, unless the gateway has a token. With --certs, the webhook
      then ignores the default for gateway-auth. With --certs and the annotation gateway-auth, the pod is never Ready if
      the image's wget fails at TLS.
    followed: once on nodes, by removing all three flags
  --certs: *tls
  --key: *tls
  --health-check-interval: *plain
  --http-disable:
    also: Without the flag, any pod can read the configuration, unless the gateway has a token.
    followed: once on nodes
  --listen-gossip:
    also: Peers outside of the cluster lose the address that they know.
    followed: once on nodes
  --permanent-peer:
    also: The other members no longer try to reach this one after a partition.
    followed: once on nodes

  # Commands and their flags
  --ca-secret: &certificates
    also: The controller needs permissions for the new name, and the webhook has to mount that Secret.
    followed: never, because it needs another installation
  --cascade:
    also: With orphan, the pods keep serving, but none is replaced until the StatefulSet is applied again.
    followed: once on nodes, for another size of the volumes, without enlarging the claims
  --fix:
    also: >-
      It restarts each workload with outdated pods, in all namespaces unless one is named. It skips known data without a
      volume. That check misses pods that are not injected, so it deletes their data unless they mount a claim.
    followed: once on nodes
  --force:
    also: >-
      For switchover, it loses what only the other members have. For kubectl delete, the pod may run twice. For
      kubectl replace, it deletes the object with its pods first. For `new`, the pods may never become Ready.
    followed: testbed/services/fencing.py availability/postgresql/forced, for switchover
  --keep-labels:
    also: The copy joins the ring, and gets the traffic of the pod's Services. It names the same claims as the pod.
    followed: once on nodes
  --tls-secret: *certificates
  habitat-webhook ring prune:
    also: It deletes the ring's key and token. It keeps a ring that has pods, or a record of data on claims.
    followed: testbed/services/procedures/keys.py procedures/keys/move
  habitat-webhook switchover:
    also: Writes pause, and clients of the old leader have to reconnect.
    followed: testbed/services/hazards/redis_volumes.py hazards/redis-volume/read-only/default
  helm upgrade:
    also: With the chart of another version, it also upgrades the installation.
    followed: testbed/services/installation/limits.py installation/locked-out, only to a Ready pod
  kubectl annotate:
    also: Nothing. It retries a refused workload, or withdraws a switchover, and changes no pod template.
    followed: once on nodes, for the retry
  kubectl create:
    also: A Service selects only by the label app. A role lets the controller read one Secret.
    followed: testbed/services/procedures/keys.py procedures/keys/own, for the role
  kubectl delete:
    also: A pod loses what is not on a claim, and no budget stops that. A Service's name does not resolve meanwhile.
    followed: testbed/services/edits.py edit/statefulset/ring/move
  kubectl edit:
    also: An edit of the pod template starts a rollout. The next `kubectl apply` of an older manifest may undo it.
    followed: once on nodes, for a disruption budget
  kubectl label:
    also: On a namespace, it overwrites the value disabled. On a workload, it resumes rollouts from its channel.
    followed: once on nodes, for a namespace
  kubectl patch:
    also: It starts a rollout, for discovery services or for a volume's owner. Or it lets drains evict unready pods.
    followed: testbed/services/volume.py volume-owner, with the manual's patch
  kubectl replace:
    also: With --force, it deletes a Pod or a Job with its data, and runs it again.
    followed: once on nodes, for a Pod
  kubectl rollout restart:
    also: The new pods get the current defaults, which may name another ring or group.
    followed: testbed/services/first.py binds/first/upgrade
  kubectl rollout undo:
    also: It reverts the whole pod template, but no ConfigMap or Secret. An older release may not read newer data.
    followed: testbed/services/edits.py edit/deployment/group/undo
  kubectl scale:
    also: At 0, the service stops, and only claims keep data. whenScaled Delete erases those, too.
    followed: testbed/services/edits.py edit/statefulset/ring/scale

harmless:
  only reads:
    [--defaults, --ignore, --policy, --previous, --strict, --tail, --try-in, --webhooks, hab ring key,
     habitat-webhook annotations, habitat-webhook certs, habitat-webhook check, habitat-webhook doctor,
     habitat-webhook explain, habitat-webhook inject, habitat-webhook policy, habitat-webhook status, kubectl describe,
     kubectl exec, kubectl get, kubectl logs, kubectl top]
  builds an image, or prints a manifest:
    [--repository, hab pkg export, habitat-webhook image, habitat-webhook new]
  completes a command that is judged above:
    [--from-literal, --clusterip, --overwrite, --resource, --resource-name, --reuse-values, --role, --tcp, --to, --type, --verb]
  is named as a cause, and not as a step:
    [--local-gossip-mode, --ring, --sys-ip-address, hab config apply, hab file upload, habitat.sh/ca-bundle,
     habitat.sh/leader, habitat.sh/peers, habitat.sh/resolve-members, kubectl apply, kubectl debug]

# A declared kind is named by its enum and its code. A composed text is named by its module below webhook/, and by the
# top-level function, class, or constant that contains it.
advice:
  ApplyWarning.NotInjectable: [habitat-webhook inject]
  ApplyWarning.EditChangesTopology: [habitat.sh/topology]
  ApplyWarning.EditStallsRollout: [habitat-webhook status, habitat.sh/topology]
  ApplyWarning.ScalingDeletesData: [habitat.sh/stateless, kubectl scale]
  ApplyWarning.DataInVar: [--keep-var]
  ApplyWarning.ClusterPlanFails: [--clustered]
  ApplyWarning.GossipWithoutKey: [habitat.sh/ring-key]
  ApplyWarning.FalseIsText: [habitat.sh/config-from-env]
  ApplyWarning.MembersStartInOrder: [--cascade]
  ApplyWarning.NamespaceNotEnabled: [habitat.sh/inject]
  ApplyWarning.NotAnnotated: [habitat.sh/package, habitat.sh/service]
  ApplyWarning.FirstPodWaits: [--cascade, kubectl delete]
  ApplyWarning.LeaderCanLoseData: [habitat.sh/stateless]
  ApplyWarning.DataNotOnClaim: [habitat.sh/data-volume]
  ApplyWarning.LeaderWithGatewayToken: [habitat.sh/gateway-auth-secret]
  ApplyWarning.LeaderWithOwnKey: [habitat-webhook status]
  ApplyWarning.OtherPackage: [habitat.sh/package, habitat.sh/service]
  ApplyWarning.ReadyPortBehindProxy: [command, habitat.sh/ready-port]
  ApplyWarning.ConfigNeedsSupervisor2: [habitat.sh/config]
  PodWarning.LicenseMissing: [habitat.sh/license]
  PodWarning.BindWithDot: [habitat.sh/bind]
  PodWarning.UpdatesInPlace: [habitat.sh/update-strategy]
  PodWarning.SupervisorUpdatesItself: [--auto-update, --strict]
  PodWarning.UpdateChannelMissing: [habitat.sh/channel, habitat.sh/update-strategy]
  PodWarning.VariableInConfig: [habitat.sh/config, habitat.sh/config-from-env]
  PodWarning.RemovedFlag: [--health-check-interval]
  PodWarning.OtherPodAddress: [--sys-ip-address]
  PodWarning.RingWithoutKey: [habitat.sh/ring-key]
  PodWarning.RingRunsWithoutKey: [habitat-webhook status]
  PodWarning.RingIgnored: [habitat.sh/ring]
  PodWarning.RingMustBeShared: [habitat.sh/ring]
  PodWarning.OwnPeers: [habitat.sh/discovery]
  PodWarning.PeersCleared: [habitat.sh/peers]
  PodWarning.CannotWaitForRing: [habitat.sh/wait-for-ring]
  PodWarning.CannotResolveMembers: [habitat.sh/resolve-members]
  PodWarning.KeyOpenedToGroup: [--strict]
  PodWarning.ClaimNamedTwice: [--strict]
  PodWarning.ReadyPortIgnored: [habitat.sh/ready-port]
  PodWarning.PortNotAwaited: [habitat.sh/ready-port]
  PodWarning.PreStopSleepCut: [habitat.sh/pre-stop-sleep]
  PodWarning.ShutdownTimeoutCut: [habitat.sh/shutdown-timeout]
  PodWarning.DebugCopy: [kubectl debug]
  PodWarning.HandWrittenSupervisor: [habitat.sh/entrypoint]
  FileWarning.LeaderShared: [habitat.sh/group]
  FileWarning.RefusedAtApply: [--ignore, kubectl apply]
  FileWarning.ImmutableObject: [--force, kubectl replace]
  FileWarning.CommentsLost: [--strict]
  ExplainCode.NotAsked: [habitat-webhook check]
  Cause.NoHabitatInImage: [habitat-webhook image]
  Cause.UnknownBind: [habitat.sh/bind]
  Cause.MissingBind: [habitat.sh/bind]
  Cause.WaitsForBind: [habitat.sh/bind, habitat.sh/binding-mode]
  Cause.LicenseNotAccepted: [habitat.sh/license]
  Cause.UnresolvedPeer: [habitat.sh/peer, habitat.sh/peers]
  Cause.BadRingKey: [hab ring key]
  Cause.InstallHookFails: [hab pkg export, kubectl logs]
  Cause.ServiceGroupDiffers: [habitat.sh/group]
  Cause.ServiceFails: [kubectl logs]
  Cause.StartupProbeFails: [habitat.sh/ready-port, kubectl exec]
  Cause.PackageNotInImage: [habitat.sh/package]
  Cause.StoppedFromOutside: [kubectl describe]
  Cause.SupervisorExits: [--previous, kubectl logs]
  Cause.OtherContainerFails: [--previous, kubectl logs]
  Cause.ReferenceMissing: [kubectl describe]
  Cause.ImageNotPulled: [kubectl describe]
  Cause.ContainerNotCreated: [kubectl describe]
  Cause.NotReady: [kubectl describe, kubectl logs]
  Cause.GatewayTokenEmpty: [--from-literal, kubectl create]
  RingCode.NotServing: [kubectl describe, kubectl logs]
  RingCode.ControllerDown: [habitat-webhook check]
  RingCode.PodsRefused: [habitat-webhook explain]
  RingCode.NoAnswer: [kubectl get]
  RingCode.SlowResponse: [kubectl top]
  RingCode.RingsMerged: [kubectl get]
  RingCode.ServiceCrashLoop: [kubectl logs, kubectl rollout undo]
  RingCode.BoundServiceMissing: [habitat.sh/bind]
  RingCode.BoundPortMissing: [habitat.sh/bind]
  RingCode.BoundServiceEmpty: [kubectl describe]
  RingCode.BoundGroupWithoutPeers: [habitat.sh/bind, habitat.sh/discovery]
  RingCode.BoundGroupElsewhere: [habitat.sh/bind, habitat.sh/ring]
  RingCode.BoundGroupDrains: [habitat.sh/bind]
  RingCode.BoundGroupHasVersions: [habitat.sh/bind]
  RingCode.BindFirstDead: [kubectl rollout restart]
  RingCode.PortsClosed: [habitat.sh/ready-port, kubectl logs, kubectl rollout undo]
  RingCode.PortsNotOpened: [kubectl logs]
  RingCode.HealthCheckWarning: [kubectl logs]
  RingCode.DataAtRisk: [habitat.sh/stateless]
  RingCode.ReplicationNotDeclared: [habitat.sh/checks-replication, habitat.sh/stateless]
  RingCode.NoDataVolume: [habitat.sh/stateless]
  RingCode.DataNotOnClaim: [habitat.sh/data-volume]
  RingCode.DataInVar: [--keep-var, habitat-webhook new]
  RingCode.ClusterPlanFails: [--clustered, --name, habitat-webhook new]
  RingCode.ConfigVariableUntyped: [habitat.sh/config-from-env]
  RingCode.SharedGroup: [habitat.sh/group]
  RingCode.NoDisruptionBudget: [habitat.sh/stateless]
  RingCode.KarpenterDeletesData: [karpenter.sh/do-not-disrupt]
  RingCode.ManyFormerMembers: [habitat.sh/discovery]
  RingCode.StoredOnlyInRing: [habitat.sh/config-map, habitat.sh/config-secret, habitat.sh/files-secret]
  RingCode.MayLackAppliedValues: [habitat.sh/wait-for-ring]
  RingCode.GatewayClosed: [--ca-certs, --certs, --http-disable, --key]
  RingCode.GatewayGuarded: [habitat.sh/gateway-auth-secret]
  RingCode.SecretExposed: [habitat.sh/gateway-auth]
  RingCode.InjectionOff: [habitat.sh/injection]
  RingCode.GatewayLeftOpen: [habitat-webhook explain]
  RingCode.RingKeyUnknown: [habitat.sh/ring-key]
  RingCode.NotInjected: [habitat.sh/ring]
  RingCode.NotARing: [habitat.sh/ring]
  RingCode.NotInjectedHere: [habitat-webhook check]
  RingCode.RingKeyNotMade: [kubectl get]
  RingCode.NoRingKey: [habitat.sh/ring-key]
  RingCode.ConfigurationStalls: [kubectl logs]
  RingCode.RingEmpty: [habitat-webhook ring prune]
  DoctorCode.SlippedThrough: [--fix, habitat-webhook doctor, kubectl rollout restart]
  DoctorCode.Stale: [--fix, habitat-webhook doctor, kubectl rollout restart]
  DoctorCode.OtherVersion: [habitat-webhook status]
  DoctorCode.RefusedToday: [habitat-webhook explain]
  DoctorCode.Refused: [habitat-webhook explain]
  DoctorCode.UnknownAnnotation: [habitat-webhook annotations]
  DoctorCode.WebhookDown: [habitat-webhook check]
  CertificateCode.NoCa: [kubectl logs]
  CertificateCode.NoLeaf: [kubectl logs]
  CertificateCode.CaExpired: [kubectl logs]
  CertificateCode.CaOverdue: [kubectl logs]
  CertificateCode.LeafDamaged: [kubectl logs]
  CertificateCode.LeafExpired: [kubectl logs]
  CertificateCode.LeafOverdue: [kubectl logs]
  CertificateCode.LeafUnknown: [kubectl logs]
  CertificateCode.NotTrusted: [kubectl logs]
  CheckCode.replicas: [kubectl get]
  CheckCode.certificates: [habitat-webhook certs]
  CheckCode.ca-bundle: [habitat-webhook certs]
  CheckCode.policy: [habitat-webhook policy]
  CheckCode.call: [habitat-webhook explain]
  EventReason.InjectionWarning: [habitat-webhook explain]
  EventReason.HandWrittenSupervisor: [habitat.sh/entrypoint]
  EventReason.SecretNotVerified: [habitat-webhook status]
  plans/postgresql-11-and-older.toml: [--name, --topology, habitat-webhook new]
  plans/postgresql.toml: [--name, --topology, habitat-webhook new]
  admission/settings._check_follower: [habitat.sh/config]
  admission/warnings._check_replication: [habitat.sh/checks-replication]
  admission/edits._check_topology: [--replicas]
  admission/edits._check_volume: [--keep-var]
  admission/response.cap_warnings: [habitat-webhook inject]
  common/objects/owners.Workload: [kubectl rollout restart, kubectl rollout undo]
  controller/certificates/reconciler._check_ours: [--ca-secret, --tls-secret]
  controller/detection/missing_shell.NOTE: [command, habitat.sh/entrypoint, habitat.sh/gateway-auth]
  controller/detection/missing_shell.ADVICE: [command, habitat.sh/entrypoint, habitat.sh/gateway-auth]
  controller/follow/planner.resume_instructions: [kubectl label]
  controller/reporting/outages.OutageReporter: [habitat-webhook status]
  controller/uninjected.NOTE: [kubectl rollout restart]
  diagnosis/access.InstalledRole: [--namespace, --reuse-values, helm upgrade]
  diagnosis/certificates._bundle_findings: [habitat.sh/ca-bundle]
  diagnosis/check/checks.call: [--try-in]
  diagnosis/check/dry_run.DryRunResult: [habitat-webhook check]
  diagnosis/cluster/doctor.examine_cluster: [habitat-webhook check]
  diagnosis/cluster/existing_installation.read_existing: [--offline]
  cli/commands/new/command.new: [--force, habitat.sh/injection]
  cli/commands/new/existing_workload._ServerError: [--assume-new, --offline]
  diagnosis/cluster/injection_off._CAUSES: [habitat.sh/injection]
  diagnosis/cluster/installation.read_installation: [--policy, --webhooks, habitat-webhook status]
  diagnosis/cluster/installation._read_settings: [--policy]
  cli/commands/new/preflight.check_namespace: [--offline, --overwrite, --restricted, kubectl create, kubectl label]
  cli/commands/new/preflight._check_group: [--group, --offline]
  diagnosis/explain/explanation._slipped_through: [habitat-webhook doctor, kubectl rollout restart]
  diagnosis/related_objects.RelatedObjects: [habitat.sh/config-from-env]
  diagnosis/restarts._LOSES_DATA: [kubectl rollout restart]
  diagnosis/status/applied.check_applied: [hab config apply, hab file upload]
  diagnosis/status/applied._check_early_pods: [hab config apply]
  diagnosis/status/budgets.Budget: [--type, kubectl patch]
  diagnosis/status/leader_services._obstacle: [habitat.sh/discovery, habitat.sh/leader, habitat.sh/peer, habitat.sh/topology]
  diagnosis/status/configuration.renewal_advice: [kubectl delete]
  diagnosis/status/data_safety._DELAYS: [habitat.sh/restart-delay, habitat.sh/shutdown-timeout]
  diagnosis/status/data_safety._check_appointment: [habitat.sh/leader-appointment]
  diagnosis/status/drains._obstacle: [kubectl edit]
  diagnosis/status/drains._advice_for_group: [kubectl delete]
  diagnosis/status/failed_creates._describe: [--overwrite, kubectl annotate]
  diagnosis/status/failures._READ_LOG: [kubectl logs]
  diagnosis/status/failures.FailureExaminer: [kubectl logs]
  diagnosis/status/freshness._describe_lease: [kubectl get]
  diagnosis/status/image._NO_SHELL: [command, habitat.sh/entrypoint, habitat.sh/gateway-auth]
  diagnosis/status/image.explain_image: [habitat.sh/group]
  diagnosis/status/lockouts._UNCHECKED: [habitat-webhook check]
  diagnosis/status/lockouts._without_promises: [habitat-webhook check]
  diagnosis/status/log_patterns.LOG_PATTERNS: [habitat.sh/config-from-env]
  diagnosis/status/placement._on_one_node: [kubectl delete]
  diagnosis/status/replication.describe_risk: [habitat.sh/checks-replication]
  diagnosis/status/rules._check_nodes: [kubectl get]
  diagnosis/status/rules._check_labels: [habitat.sh/ring, habitat.sh/service]
  diagnosis/status/rules.findings_outside_rings: [habitat.sh/ring]
  diagnosis/status/services.ServiceExaminer: [habitat-webhook new]
  diagnosis/status/startup.NO_SHELL: [habitat.sh/ready-port]
  diagnosis/status/startup.explain_startup_probe: [habitat.sh/ready-port]
  diagnosis/status/volume_owner._steps: [kubectl delete, kubectl patch]
  diagnosis/switchover.current_leader: [habitat-webhook status, habitat.sh/leader]
  diagnosis/switchover._check_topology: [habitat.sh/topology]
  diagnosis/switchover.withdraw_command: [kubectl annotate]
  diagnosis/variables._unusable: [habitat.sh/config-from-env]
  diagnosis/variables.describe_false_text: [habitat.sh/config-from-env]
  inject/annotations/implicit_ring.implicit_ring: [habitat.sh/discovery, habitat.sh/ring]
  inject/annotations/implicit_ring._check_binds: [--bind, habitat.sh/ring]
  inject/annotations/config_from_env.build_template: [habitat.sh/config]
  inject/annotations/config_from_env.check_entries: [habitat.sh/config]
  inject/annotations/consistency._check_annotations: [habitat.sh/discovery]
  inject/annotations/consistency._check_container: [--listen-gossip, --local-gossip-mode, --ring, habitat.sh/discovery]
  inject/annotations/consistency._check_service_binds: [habitat.sh/discovery, habitat.sh/gateway-auth-secret]
  inject/annotations/flag_values._ACCEPTED_VALUES: [habitat.sh/bind]
  inject/annotations/hand_written.check_hand_written: [habitat.sh/entrypoint]
  inject/annotations/peerless.needs_for_peers: [--permanent-peer, habitat.sh/bind, habitat.sh/topology]
  inject/annotations/peerless.check_peerless: [--listen-gossip, habitat.sh/discovery]
  inject/annotations/resolve._Resolver:
    [habitat.sh/discovery, habitat.sh/package, habitat.sh/peer, habitat.sh/ring-key, habitat.sh/service]
  inject/annotations/suggestions._MISTAKES: [habitat.sh/group, habitat.sh/org, habitat.sh/package]
  inject/args.merge: [habitat.sh/probes]
  inject/engine._Injection: [habitat.sh/entrypoint]
  inject/gateway.check: [habitat.sh/gateway-auth]
  inject/gateway.check_probes: [habitat.sh/gateway-auth]
  inject/gateway._OR_OPEN: [habitat.sh/gateway-auth]
  inject/gateway._conflicts: [habitat.sh/gateway-auth, habitat.sh/gateway-auth-secret]
  inject/indirect_values.find: [habitat.sh/config-update, habitat.sh/shutdown-timeout]
  inject/lifecycle._check_handover_time: [habitat.sh/pre-stop-sleep]
  inject/ports._check_listen_port: [habitat.sh/discovery]
  inject/reasons.Reason:
    [--keep-labels, habitat.sh/inject, habitat.sh/injection, habitat.sh/package, habitat.sh/service,
     kubectl rollout restart]
  inject/ring_wait._why_needless: [habitat.sh/package]
  inject/shell.SHOW_SHELL: [command]
  inject/shell._NO_SHELL: [command]
  packages/generator/bind_notes.bind_notes: [--bind]
  packages/generator/bind_notes.discovery_notes: [habitat.sh/discovery]
  packages/generator/bind_notes._export_notes: [--config-from-secret]
  packages/generator/bind_notes._cure: [--bind]
  packages/generator/clustered.check_shape: [--clustered, --name, --replicas, --storage]
  packages/generator/clustered.cluster_notes: [--replicas]
  packages/generator/clustered._suggestions: [--clustered]
  packages/generator/comparison._refusal_notes: [--ready-command, kubectl apply, kubectl edit]
  packages/generator/comparison._workload_notes: [--config]
  packages/generator/comparison._selector_note: [kubectl apply]
  packages/generator/data_notes._STATELESS_WARNING: [--ready-command, --storage]
  packages/generator/data_notes._STORAGE_WITH_VAR: [--keep-var, --storage]
  packages/generator/data_notes._DATA_LOSS_WARNING:
    [--ready-command, habitat.sh/checks-replication, habitat.sh/stateless]
  packages/generator/data_notes.data_notes: [--storage]
  packages/generator/data_notes.leftover_warnings: [kubectl delete]
  packages/generator/data_notes._cluster_notes: [--clustered, --ready-command, --storage]
  packages/generator/data_notes.development_cure: [--config]
  packages/generator/data_notes.better_shape: [--clustered, --replicas, --topology]
  packages/generator/defaults._check_replaceable: [--name, --storage]
  packages/generator/defaults._config_from_env: [--config-from-secret, --secret]
  packages/generator/defaults._with_hooks: [--name, --package-hooks, --topology]
  packages/generator/flags.workload_options: [--clustered, --keep-var, --name, --replicas, --storage, --topology]
  packages/generator/flags._check_binds: [--bind]
  packages/generator/flags._resolve_image: [--repository]
  packages/generator/flags._QUOTING_ADVICE: [--config]
  packages/generator/flags.check_stateful_set_name: [--name]
  packages/generator/gateway.gateway_notes: [habitat.sh/gateway-auth]
  packages/generator/headless_service.missing_port_notes:
    [--clusterip, --no-recommended, --ready-command, --recommended, --tcp, kubectl create]
  packages/generator/headless_service._AWAIT_PORT: [--ready-command]
  packages/generator/losses.check_known: [--assume-new, --offline]
  packages/generator/losses._conditions_for_claims: [--config, --config-from-secret, --package-hooks, --restricted]
  packages/generator/losses._in_terms_of_flags: [--package-hooks, --ready-command, --storage, --topology]
  packages/generator/losses._split_problems: [--clustered]
  packages/generator/losses._problems_of_new: [--config-from-secret, --storage]
  packages/generator/losses._only_copy_problems: [--keep-var, --storage]
  packages/generator/maintenance.maintenance_notes:
    [--recommended, habitat.sh/leader-fenced-after, habitat.sh/restart-delay]
  packages/generator/setting_notes.setting_notes: [--config, habitat.sh/config]
  packages/generator/setting_notes._unused_setting_notes: [--defaults]
  packages/generator/notes.all_notes: [--accept-license, --image, --restricted]
  packages/generator/port_notes.notes_about_ports: [--config]
  packages/generator/volume_notes.volume_notes: [--cascade, --offline, --storage]
  packages/generator/password_notes.secret_notes: [--secret]
  packages/generator/port_notes.reachability_notes: [--config]
  packages/generator/notes._unread_notes: [--namespace]
  packages/generator/downgrades.downgrade_warnings: [--image, --repository]
  packages/generator/object_edits.keep_object_edits: [kubectl edit]
  packages/generator/own_edits._check_patches: [--ready-command, --replicas, --secret, kubectl edit]
  packages/generator/own_edits._kept_note: [kubectl edit]
  packages/generator/passwords.with_passwords: [habitat.sh/config-map, habitat.sh/config-secret]
  packages/generator/passwords._check_password_volumes: [--secret]
  packages/generator/passwords._check_password_variables: [--config-from-secret]
  packages/generator/presets.preset_notes: [--no-recommended, --recommended]
  packages/generator/comparison.service_address_note: [kubectl apply, kubectl delete]
  packages/generator/resources.request_notes: [--namespace]
  packages/generator/setting_paths.config_flag: [--config]
  packages/generator/settings.with_settings:
    [--config, --config-from-secret, habitat.sh/config, habitat.sh/config-from-env, kubectl edit, kubectl rollout undo]
  packages/generator/var_folder._keeps_var_of_running: [--keep-var, --no-keep-var, kubectl edit]
  packages/generator/var_folder.var_notes: [--keep-var, --no-keep-var]
  rings/leaders/effects/waiting._PLANNED_ADVICE: [habitat-webhook status]
  rings/leaders/effects/waiting._advice_for_hang:
    [--force, --tail, habitat-webhook status, kubectl delete, kubectl logs]
  rings/leaders/effects/waiting._describe_edit: [--replicas, kubectl delete, kubectl scale]
  rings/leaders/effects/waiting.force_command: [--force, --to, habitat-webhook switchover]
  rings/leaders/switchover.Refusal: [habitat-webhook status, habitat.sh/leader, habitat.sh/leader-appointment]
  rings/reporting/health_findings._grant_commands: [--resource, --resource-name, --role, --verb, kubectl create]
  rings/reporting/age.age_findings: [kubectl patch]
  rings/reporting/service_findings.describe_bind: [habitat.sh/bind]
  rings/reporting/node_findings.describe_node: [kubectl describe]
  rings/reporting/node_findings._evictions: [--force, kubectl delete]
  rings/reporting/outages.Outage: [--force, --to, habitat-webhook switchover]
