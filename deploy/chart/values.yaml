# The comment right above a value is its description in README.md, which `make docs` writes. values.schema.json defines what
# is allowed, and Helm refuses unknown values.

# Values that a parent chart shares with all of its charts.
global:
  # Registry of the image, such as a mirror. It has no effect if you set image.repository to a name with a registry.
  imageRegistry: ""
  # Secrets with registry credentials, in addition to image.pullSecrets.
  imagePullSecrets: []

# The container image. All roles use it.
image:
  # Name of the image, including the registry.
  repository: habitat-webhook
  # Tag of the image, also with a digest, as in 1.2.3@sha256:0123…. Defaults to the tag in `repository`, and then to the
  # chart's appVersion.
  tag: ""
  # Digest of the image, such as sha256:0123…. Overrides the tag.
  digest: ""
  # When nodes pull the image.
  pullPolicy: IfNotPresent
  # Secrets with registry credentials, as names or as in a pod: `[{name: NAME}]`.
  pullSecrets: []

# The Namespace object.
namespace:
  # Create the Namespace, labeled for Pod Security. Meant for `helm template | kubectl apply`; with `helm install`, use
  # --create-namespace.
  create: false

# Limit the installation to these namespaces, which must exist. It then gets Roles in them instead of access to the whole
# cluster, and the API server calls it for no other namespace. Empty: all namespaces. See docs/install.md.
watchNamespaces: []

# How the API server calls the webhook. See docs/runbook.md.
admission:
  # What happens to annotated pods while the webhook is down. Fail: they are created later. Ignore: they are
  # not injected, and usually crash.
  failurePolicy: Fail
  # Seconds that the API server waits for a response. A review takes milliseconds.
  timeoutSeconds: 5
  # Also validate workloads, so that `kubectl apply` reports problems. The failurePolicy for workloads is always Ignore.
  workloads: true
  # Make the rollout of a StatefulSet replace one member of a leader group at a time. Needs permission to get pods and
  # StatefulSets, and serve.namespaces: watch. Its failurePolicy is always Ignore.
  rolloutGuard: true
  # Namespaces in which no pod is injected, in addition to kube-system, kube-node-lease and the webhook's own.
  excludedNamespaces: []
  # Additional annotations of the webhook configuration. certificates.mode sets those of cert-manager.
  annotations: {}
  # Additional labels of the webhook configuration.
  labels: {}

# The admission role, `habitat-webhook serve`.
serve:
  # Number of pods. With failurePolicy Fail at least 2, so that annotated pods can start during an update.
  replicas: 2
  # Allow a single replica with failurePolicy Fail. Only for test clusters.
  allowSingleReplica: false
  # watch: read labels and default.habitat.sh/* annotations of namespaces from the API server. none: never call the API
  # server. The pods then have no token, no permissions and no outgoing connections. Namespace defaults have no effect, and
  # rollouts are not guarded. Workloads that name no ring then share the ring default, so name each ring before you switch.
  namespaces: watch
  # Write warnings about pods as Events on their owners, where `kubectl describe` shows them. Needs permission to create
  # Events, and namespaces: watch.
  events: true
  # Name of a ConfigMap whose key ca.crt has the CA of your API server's client certificate. The webhook then accepts only
  # that API server. API servers have no client certificate by default; see docs/security.md.
  clientCA: ""
  # Port for the API server. The default is also the kubelet's port, which firewalls between control plane and nodes allow.
  port: 10250
  # Port for /livez, /readyz and /metrics, over plain HTTP.
  healthPort: 8080
  # Use the node's network. Needed if the API server can reach nodes but not pods, such as on EKS with a custom CNI. Also
  # change `port`, and make sure that `healthPort` is free on the nodes.
  hostNetwork: false
  # Seconds that a terminating pod keeps serving, until all nodes have removed it from the Service.
  shutdownDelay: 10
  # Seconds that open requests have to finish after that.
  drainTimeout: 10
  # CPU and memory. There is no CPU limit, because throttling would slow down pod creation. With a limit of two or more,
  # each CPU gets a worker process.
  resources:
    requests: {cpu: 50m, memory: 128Mi}
    limits: {memory: 256Mi}
  # Additional arguments. `habitat-webhook serve --help` lists them.
  extraArgs: []
  # Environment variables.
  env: {}
  # Additional annotations of the Deployment.
  deploymentAnnotations: {}
  # Additional annotations of the pods.
  podAnnotations: {}
  # Additional labels of the pods.
  podLabels: {}
  # The ServiceAccount of the pods.
  serviceAccount:
    # Create it. If false, create it yourself. The chart grants its permissions in both cases.
    create: true
    # Name of the ServiceAccount. Defaults to the name of the Deployment.
    name: ""
    # Additional annotations of the ServiceAccount.
    annotations: {}
  # The PodDisruptionBudget, which limits how many pods are evicted at a time.
  podDisruptionBudget:
    # Create it. A single pod never has one, because its node could not be drained.
    enabled: true
    # Pods that must stay available, as a number or a percentage. Replaces maxUnavailable.
    minAvailable: ""
    # Pods that may be unavailable, as a number or a percentage. Defaults to 1.
    maxUnavailable: ""
  # Labels that nodes must have.
  nodeSelector: {kubernetes.io/os: linux}
  # Taints that the pods tolerate.
  tolerations: []
  # Node and pod affinity.
  affinity: {}
  # How to spread the pods. By default over nodes, and over zones if possible.
  topologySpreadConstraints: []

# The controller role, `habitat-webhook controller`, which manages rings and certificates.
controller:
  # Number of pods. One is active. If it fails, another takes over within seconds.
  replicas: 2
  # Port for /livez, /readyz and /metrics, over plain HTTP.
  healthPort: 8080
  # CPU and memory. The controller keeps the metadata of all injected pods in memory.
  resources:
    requests: {cpu: 50m, memory: 128Mi}
    limits: {memory: 512Mi}
  # Additional arguments. `habitat-webhook controller --help` lists them.
  extraArgs: []
  # Environment variables, such as HTTPS_PROXY. With a proxy, NO_PROXY must contain the address of the API server.
  env: {}
  # Report annotated pods that were not injected, and pods whose image has no shell. Needs permission to list namespaces and
  # Events.
  injectionCheck: true
  # Additional labels of the Services, Secrets, Events and Lease that the controller creates. Do not use a label by which
  # Argo CD or another tool prunes objects. See docs/integrations.md#meet-the-rules-of-a-cluster.
  objectLabels: {}
  # Additional annotations of those objects.
  objectAnnotations: {}
  # Keys of labels and annotations that other webhooks set whenever a pod or a workload is updated. Admission policies refuse
  # an update by the controller that changes any other key than these and its own.
  allowedMetadataKeys: []
  # Additional annotations of the Deployment.
  deploymentAnnotations: {}
  # Additional annotations of the pods.
  podAnnotations: {}
  # Additional labels of the pods.
  podLabels: {}
  # The ServiceAccount of the pods.
  serviceAccount:
    # Create it. If false, create it yourself. The chart grants its permissions in both cases.
    create: true
    # Name of the ServiceAccount. Defaults to the name of the Deployment.
    name: ""
    # Additional annotations of the ServiceAccount.
    annotations: {}
  # The PodDisruptionBudget, which limits how many pods are evicted at a time.
  podDisruptionBudget:
    # Create it. A single pod never has one, because its node could not be drained.
    enabled: true
    # Pods that must stay available, as a number or a percentage. Replaces maxUnavailable.
    minAvailable: ""
    # Pods that may be unavailable, as a number or a percentage. Defaults to 1.
    maxUnavailable: ""
  # Labels that nodes must have.
  nodeSelector: {kubernetes.io/os: linux}
  # Taints that the pods tolerate.
  tolerations: []
  # Node and pod affinity.
  affinity: {}
  # How to spread the pods. The default is the same as for serve.
  topologySpreadConstraints: []

# The webhook's certificate.
certificates:
  # The issuer. managed: the controller. certManager: cert-manager, which must be installed. none: you provide it.
  mode: managed
  # Settings for mode managed.
  managed:
    # Days that a CA is valid, at least three times leafDays. It is replaced after two thirds of that time.
    caDays: 365
    # Days that the certificate is valid. It is renewed after two thirds of that time.
    leafDays: 30
  # Settings for mode certManager.
  certManager:
    # The issuer (name, kind, group). By default the chart creates one with its own CA.
    issuerRef: {}
    # How long the certificate is valid, as a cert-manager duration.
    duration: 720h
    # How long before it expires the certificate is renewed.
    renewBefore: 240h

# Rings. See docs/rings.md.
rings:
  # Rings that pods of other namespaces can join. {ring: shared.infra, namespaces: [shop]} admits only these namespaces.
  # A plain shared.infra admits every namespace.
  shared: []
  # managed: the controller contacts Supervisors, to heal split rings, choose and label leaders, and deliver binds to
  # Services. none: it never contacts them, which turns these three features off.
  gossip: managed
  # Names of rings whose keys the controller may read, in all namespaces. It needs this only to repair rings whose managed key
  # is not derived from the master key. An empty list also turns off the copies of keys. See docs/security.md.
  adoptKeys: [default]
  # Check changed ConfigMaps, and deliver them to running Supervisors within seconds instead of about a minute. This lets the
  # controller read every ConfigMap.
  watchConfigMaps: true
  # Deliver changed Secrets to running Supervisors within seconds instead of about a minute. This lets the controller read
  # EVERY Secret of the cluster.
  watchSecrets: false
  # Start a rollout when the configuration of a workload has changed, unless it has habitat.sh/config-update: live. The controller
  # may then change one annotation of pod templates. It notices a changed Secret only with watchSecrets.
  startRollouts: false

# Rollouts when a release is promoted in Habitat Builder. See docs/releases.md#follow-a-builder-channel.
follow:
  # Update the images of workloads with the annotation habitat.sh/follow. This lets the controller patch workloads. An
  # admission policy limits it to the release in the tag of an image.
  enabled: false
  # Address of Builder.
  builder: https://bldr.habitat.sh
  # Name of a Secret in the webhook's namespace, whose key `token` has a Builder token. Needed for private packages,
  # and for those that require a license key.
  builderTokenSecret: ""
  # Platform of the packages: x86_64-linux or aarch64-linux.
  target: x86_64-linux
  # Seconds between two queries to Builder.
  interval: 60
  # Check that the image of a release exists, before a workload is changed.
  checkImages: true
  # Registries that the controller may query for images, as host or host:port. Write http://host:port for one without TLS.
  registries: [docker.io]
  # Name of a Secret of type kubernetes.io/dockerconfigjson in the webhook's namespace, with credentials for registries.
  # The controller may also query the registries in it.
  registrySecret: ""
  # Name of a ConfigMap in the webhook's namespace, whose key `ca.crt` has additional certificate authorities for Builder and
  # registries.
  caConfigMap: ""

# Images of promoted releases. See docs/releases.md#follow-a-builder-channel.
images:
  # Build the image of a promoted release if the registry does not have it. A pod without permissions in the cluster builds
  # and pushes the images. Needs follow.enabled.
  build: false
  # Origins whose packages become images, such as acme. They may depend on packages of any origin.
  origins: []
  # Name of a Secret of type kubernetes.io/dockerconfigjson in the webhook's namespace, with credentials that may push to
  # follow.registries.
  pushSecret: ""
  # A new image gets the major version of the Supervisor that its workload runs. If the workload's current image is not in
  # the registry, it gets this one: 2, 1.6, or auto, which chooses it from the package.
  supervisor: auto
  # Space for downloads and layers on the node. The unpacked packages of one image may take half of it.
  # The pod requests this much ephemeral storage, unless `resources` has another amount.
  cacheSize: 10Gi
  # CPU and memory.
  resources:
    requests: {cpu: 50m, memory: 128Mi}
    limits: {memory: 256Mi}
  # Additional arguments. `habitat-webhook image-builder --help` lists them.
  extraArgs: []
  # Environment variables, such as HTTPS_PROXY.
  env: {}
  # Labels that nodes must have.
  nodeSelector: {kubernetes.io/os: linux}
  # Taints that the pods tolerate.
  tolerations: []
  # Node and pod affinity.
  affinity: {}

# The cluster-wide policy. See docs/policy.md. Changes take effect within about a minute, without a restart.
policy:
  # The policy, with rules, sidecars, sharedRings, emptyDirSizeLimit and initContainerSecurityContext. The chart writes it to
  # the ConfigMap habitat-webhook-policy.
  document: {rules: []}
  # Name of your own ConfigMap in the webhook's namespace, with the policy in the key policy.yaml. Replaces `document`.
  # Do not use the name habitat-webhook-policy, because Helm and Argo CD delete the chart's own ConfigMap.
  configMap: ""
  # Send all pods and workloads of enabled namespaces to the webhook, not only annotated ones. Needed for rules with
  # `inject: true`.
  optIn: false

# The cluster's DNS domain. Binds to Services in other namespaces, discovery dns, and clustered services need the right one.
clusterDomain: cluster.local

# Address that the pods listen on. Use "[::]" if your pods have IPv6 addresses only, or an IPv6 address first. Injected
# Supervisors then accept IPv6 requests, too.
listenAddress: 0.0.0.0

# Lowest level that is logged.
logLevel: info

# User and group of the pods. Use "" on OpenShift, which assigns them. See docs/install.md#eks-gke-aks-and-openshift.
runAsUser: 65532

# Priority class of the pods, which should start before the pods that they inject. For a system-… class, the chart also
# creates the ResourceQuota that some clusters require. The image builder never gets such a class.
priorityClassName: system-cluster-critical

# Additional labels of every object of the chart. An object's own value for a label wins. Labels of habitat.sh and of Pod Security are not allowed. For the objects
# that the controller creates, set controller.objectLabels.
commonLabels: {}

# Additional annotations of every object of the chart, and of the pods.
commonAnnotations: {}

# Prefix of the object names, instead of habitat-webhook. The documentation uses the default. The controller's own
# Secrets and its Lease keep their names. A cluster can have only one habitat-webhook, whatever its name.
fullnameOverride: ""

# Additional objects to install, as maps or as text. They can contain templates.
extraObjects: []

# For the `condition` of a parent chart. This chart does not use it.
enabled: true

# Network access of the pods.
networkPolicy:
  # Create NetworkPolicies. They allow incoming connections to the ports above, and outgoing ones to the API server and
  # Supervisors.
  enabled: true
  # Ports of the API server, such as 6443. By default all TCP ports are allowed.
  apiServerPorts: []
  # Addresses from which your API server calls webhooks, such as 10.0.0.0/28. By default all addresses are allowed.
  apiServerAddresses: []

# Metrics, alerts and dashboards for the Prometheus operator and Grafana. See docs/reference/metrics.md.
monitoring:
  # Create a PodMonitor or a ServiceMonitor for all roles. Empty: neither.
  kind: ""
  # Scrape interval.
  interval: 30s
  # Labels that your Prometheus selects monitors by.
  labels: {}
  # Alert rules. Each links to the runbook.
  alerts:
    # Create a PrometheusRule.
    enabled: false
    # Labels that your Prometheus selects rules by.
    labels: {}
  # Dashboards for Grafana's sidecar.
  dashboards:
    # Create a ConfigMap with the dashboard.
    enabled: false
    # Labels that the sidecar selects ConfigMaps by.
    labels: {grafana_dashboard: "1"}
