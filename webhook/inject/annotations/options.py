"""Every habitat.sh/* annotation, declared once. To add an annotation, add a field to `Options`.

A field declares the annotation's kind, its effect, and its documentation. The parser (`resolve.py`), the injected flags
and variables (`inject/args.py`, `inject/env.py`), what a policy checks (`compliance.py`), its JSON Schema, the
playground, `habitat-webhook annotations`, and docs/reference/annotations.md are all derived from these fields.

The names of the fields are a stored format: they are the names of the annotations, and part of the digest in a pod.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, fields, replace
from typing import Any

from webhook.common.names.rings import DEFAULT_RING, RING
from webhook.inject.annotations import kinds
from webhook.inject.annotations.container import OWN_KEY_FLAGS, OWN_KEY_VARIABLES
from webhook.inject.annotations.declaration import (
    POD_OR_POLICY,
    Alternatives,
    Env,
    Flag,
    Listen,
    Option,
    SecretEnv,
    option,
)


@dataclass(frozen=True)
class Options:
    """The values of all annotations. Fields that were not set have their built-in defaults."""

    inject: bool | None = option(
        kinds.BOOLEAN,
        "true: inject the pod, even if its namespace is not labeled. false: never inject it.",
        becomes="the decision to inject",
        example="false",
        since="0.1",
        scope=("pod",),
        heading="Which pods are injected",
    )
    container: str | None = option(
        kinds.CONTAINER,
        "The container that runs the Supervisor, if the pod has several.",
        becomes="the target container",
        example="redis",
        since="0.1",
        scope=POD_OR_POLICY,
    )
    entrypoint: str = option(
        kinds.choice("habitat", "custom"),
        "custom: the container has its own `command`, which passes its args on to the Supervisor.",
        becomes="permission to inject a container with its own command",
        example="custom",
        since="0.1",
        default="habitat",
        scope=POD_OR_POLICY,
    )
    service: str | None = option(
        kinds.SERVICE,
        "The name of the Habitat package. Not needed if `package` or the container's `run origin/name` names it.",
        becomes="probe paths, label habitat.sh/service, directories below /hab",
        example="redis",
        since="0.1",
        scope=POD_OR_POLICY,
        heading="The service",
    )
    package: str | None = option(
        kinds.IDENT,
        "The package to run, if it is not the one that the image was exported for.",
        becomes="args: run <identifier>",
        example="core/redis",
        since="0.1",
        unset=(None,),
        scope=POD_OR_POLICY,
    )
    group: str = option(
        kinds.GROUP,
        (
            "The service group. Pods of a ring with the same service and group share their configuration, and can "
            "elect a leader."
        ),
        becomes="--group, probe paths, label habitat.sh/group",
        example="production",
        since="0.1",
        default="default",
        flag=Flag("--group"),
    )
    org: str | None = option(
        kinds.GROUP,
        "The organization, appended to the service group as @org. Binds to the group have to include it.",
        becomes="--org, probe paths",
        example="acme",
        since="0.1",
        flag=Flag("--org"),
    )
    topology: str = option(
        kinds.choice("standalone", "leader"),
        "leader: one pod of the group is its leader. Groups of one or two work, but three are recommended.",
        becomes="--topology, label habitat.sh/topology",
        example="leader",
        since="0.1",
        default="standalone",
        flag=Flag("--topology"),
    )
    leader_appointment: str = option(
        kinds.choice("managed", "none"),
        "How the leader of a group is chosen. managed: the controller hands leadership over before a pod terminates, "
        "and replaces a leader that fails. none: only the members hold elections.",
        becomes="label habitat.sh/leader-appointment",
        example="none",
        default="managed",
        since="0.2",
    )
    leader_unhealthy_after: int | None = option(
        kinds.SECONDS,
        "Seconds after which a leader that is not Ready is replaced by a member that is. Unset: never.",
        becomes="label habitat.sh/leader-unhealthy-after",
        example="60",
        since="0.2",
    )
    leader_fenced_after: int | None = option(
        kinds.SECONDS,
        "Seconds after which a leader that has lost all followers refuses writes by itself. The controller then "
        "replaces an unreachable leader after this time, however large the ring is. Unset: it waits for the leader's "
        "Supervisor to step down.",
        becomes="label habitat.sh/leader-fenced-after",
        example="12",
        since="0.9",
    )
    stateless: bool | None = option(
        kinds.BOOLEAN,
        "true: the leader group keeps no data. This turns off the protection of its data, and the warnings about it: "
        "an empty member can become the leader, and the others then copy it. Set it only if you can lose all data.",
        becomes="the liveness probe's patience, whether the group waits for a member that has the data, "
        "and whether safe-to-evict-local-volumes "
        "lists the emptyDir with that data",
        example="true",
        scope=("pod",),
        since="0.2",
    )
    checks_replication: bool | None = option(
        kinds.BOOLEAN,
        "true: the package's health-check hook, or your own readiness probe, fails until a follower has caught up with "
        "its leader. A new leader group needs this, `stateless`, or the readiness command that `new` has for Redis.",
        becomes="whether slow followers can count as passive, and whether a leader group is admitted",
        example="true",
        scope=("pod",),
        since="0.2",
    )
    license: str | None = option(
        kinds.choice("accept-no-persist", "accept"),
        "Accepts Chef's license. Without it, the Supervisor exits.",
        env=Env("HAB_LICENSE"),
        example="accept-no-persist",
        since="0.1",
    )
    bind: tuple[str, ...] = option(
        kinds.list_of(kinds.BIND),
        "Other services that this one uses. name:service/NAME binds to a Kubernetes Service, which survives rollouts. "
        "If that has several ports, add :PORT with a name or a number. "
        "name:service.group binds to each member of a service group in the ring.",
        example="database:service/postgresql",
        since="0.1",
        default=(),
        scope=POD_OR_POLICY,
        flag=Flag("--bind", repeat=True),
    )
    binding_mode: str | None = option(
        kinds.choice("strict", "relaxed"),
        "strict or unset: the service starts when every bind is available. relaxed: it starts at once.",
        example="relaxed",
        since="0.1",
        flag=Flag("--binding-mode"),
        unset=("strict",),
    )
    update_strategy: str | None = option(
        kinds.choice("none", "at-once", "rolling"),
        "at-once and rolling install new releases from Builder in running pods. none or unset: nothing is installed.",
        example="none",
        since="0.1",
        flag=Flag("--strategy"),
        unset=("none",),
        heading="Updates",
    )
    update_condition: str | None = option(
        kinds.choice("latest", "track-channel"),
        "latest or unset: the newest release in the channel. track-channel: whatever the channel has, even an older "
        "release. Needs Supervisor 1.5.56 or newer; older ones exit.",
        example="track-channel",
        since="0.1",
        flag=Flag("--update-condition"),
        unset=("latest",),
    )
    channel: str | None = option(
        kinds.CHANNEL,
        "The Builder channel to get packages from. Unset: stable with Supervisor 1.6, and base with 2.",
        example="stable",
        since="0.1",
        flag=Flag("--channel"),
        unset=("stable", "base"),
    )
    builder_url: str | None = option(
        kinds.URL,
        "The address of Builder.",
        example="https://bldr.example.com",
        since="0.1",
        flag=Flag("--url"),
        alternatives=Alternatives(value_variables=("HAB_BLDR_URL", "HAB_DEPOT_URL")),
        unset=(None,),
    )
    builder_auth_secret: str | None = option(
        kinds.OBJECT,
        "A Secret whose key `token` holds the token for Builder.",
        example="builder-token",
        since="0.1",
        secret=SecretEnv("HAB_AUTH_TOKEN", "token"),
    )
    service_update_period: int | None = option(
        kinds.SECONDS,
        "Seconds between two checks for a new release. Unset: 60. Needs Supervisor 1.6.48 or newer; older ones exit.",
        example="300",
        since="0.1",
        flag=Flag("--service-update-period"),
        unset=(60,),
    )
    config: str | None = option(
        kinds.CONFIG,
        "The configuration as TOML, less than 128 KiB. Values in `config-secret` or `config-map` take precedence.",
        becomes="env HAB_<PACKAGE>",
        example="timeout = 300",
        since="0.1",
        scope=POD_OR_POLICY,
        heading="Configuration and data",
    )
    config_from_env: tuple[str, ...] = option(
        kinds.list_of(kinds.SETTING_FROM_ENV, max_items=64),
        "Up to 64 settings that get the text of a variable of the container, such as one from a key of a Secret. "
        "For another type, write `key=VARIABLE:boolean` or `key=VARIABLE:number`. "
        "The text `false` needs `:boolean`, or `:string` to stay text. "
        "Values in `config-secret` or `config-map` take precedence.",
        becomes="env HAB_<PACKAGE> and HAB_LAUNCH_BINARY, a mounted script",
        example="node.name=POD_NAME",
        default=(),
        scope=POD_OR_POLICY,
        since="0.3",
    )
    config_secret: str | None = option(
        kinds.OBJECT,
        "A Secret whose key `user.toml` holds the configuration. By default, changes reach only new pods.",
        becomes="directory mount at /hab/user/<service>/config",
        example="redis-config",
        since="0.1",
        scope=POD_OR_POLICY,
    )
    config_map: str | None = option(
        kinds.OBJECT,
        "A ConfigMap whose key `user.toml` holds the configuration. By default, changes reach only new pods.",
        becomes="directory mount at /hab/user/<service>/config",
        example="redis-config",
        since="0.1",
        scope=POD_OR_POLICY,
    )
    files_secret: str | None = option(
        kinds.OBJECT,
        "A Secret whose keys become files of the service. Changes reach only new pods.",
        becomes="init container that copies them to /hab/svc/<service>/files",
        example="redis-files",
        since="0.1",
        scope=POD_OR_POLICY,
    )
    config_update: str = option(
        kinds.choice("live", "rollout"),
        "How a change of `config-secret` or `config-map` takes effect. rollout: a pod keeps the configuration and the "
        "files with which it started, so a mistake stops at the first new pod. live: it reaches running services. "
        "A pod without a shell cannot make its copy, so it gets live by default.",
        becomes="init container that copies user.toml to /hab/user/<service>/config",
        example="live",
        default="rollout",
        since="0.2",
    )
    data_claim: str | None = option(
        kinds.OBJECT,
        "A PersistentVolumeClaim for the service's data.",
        becomes="mount at /hab/svc/<service>/data",
        example="redis-data",
        since="0.1",
        scope=POD_OR_POLICY,
    )
    data_volume: str | None = option(
        kinds.VOLUME,
        "A volume of the pod, or a volumeClaimTemplate of the StatefulSet, for the service's data.",
        becomes="mount at /hab/svc/<service>/data",
        example="data",
        since="0.1",
        scope=POD_OR_POLICY,
    )
    ring: str = option(
        RING,
        (
            "The ring that the pod joins, whose members all trust each other. For a ring in another namespace: "
            "name.namespace. Without it, each service group has a ring of its own, such as `redis`."
        ),
        becomes="label habitat.sh/ring, env HABITAT_RING",
        example="payments",
        since="0.1",
        default=DEFAULT_RING,
        heading="Ring",
    )
    ring_key: str = option(
        kinds.RING_KEY,
        "The key that encrypts the ring. managed: the controller creates it. none: no key. Otherwise the name of a "
        "Secret whose key `ring-key` holds it.",
        becomes="env HAB_RING_KEY",
        alternatives=Alternatives(secret_variables=OWN_KEY_VARIABLES, secret_flags=OWN_KEY_FLAGS),
        example="ring-key-of-payments",
        since="0.1",
        default="managed",
        off_value="none",
    )
    discovery: str = option(
        kinds.choice("managed", "services", "dns", "external", "none"),
        "How the Supervisor finds its first peer. services: it has none, and binds only to Services.",
        becomes="--peer-watch-file, --peer or --local-gossip-mode",
        example="managed",
        since="0.1",
        default="managed",
    )
    peer: tuple[str, ...] = option(
        kinds.list_of(kinds.PEER),
        "Peers of a ring outside the cluster, as host[:port]. Implies `discovery: external`.",
        example="hab-bastion.example.com:9638",
        since="0.1",
        default=(),
        flag=Flag("--peer", repeat=True),
    )
    wait_for_ring: str = option(
        kinds.choice("true", "false"),
        "true: the service starts only when its Supervisor has the values of `hab config apply`, the files of "
        "`hab file upload`, and the running members of its group, or after 30 seconds. Unset: only the pods of "
        "a group with such values or files wait.",
        becomes="a script that runs before the Supervisor",
        example="true",
        default="false",
        since="0.7",
        off_value="false",
    )
    resolve_members: str = option(
        kinds.choice("true", "false"),
        "true: the pods of a StatefulSet can resolve each other's `sys.hostname`. Its `serviceName` must be a headless "
        "Service with `publishNotReadyAddresses`.",
        becomes="dnsConfig.searches",
        example="true",
        default="false",
        scope=POD_OR_POLICY,
        since="0.7",
        off_value="false",
    )
    gossip_port: int = option(
        kinds.PORT,
        "The port for gossip, in UDP and TCP. With `discovery: services`, the Supervisor listens on the next one.",
        becomes="env HAB_LISTEN_GOSSIP, two container ports",
        example="9638",
        since="0.1",
        default=9638,
        listen=Listen("--listen-gossip", "HAB_LISTEN_GOSSIP"),
        heading="Ports and probes",
    )
    http_port: int = option(
        kinds.PORT,
        "The port of the Supervisor's HTTP gateway.",
        becomes="env HAB_LISTEN_HTTP, a container port, probes",
        example="9631",
        since="0.1",
        default=9631,
        listen=Listen("--listen-http", "HAB_LISTEN_HTTP"),
    )
    ctl_port: int = option(
        kinds.PORT,
        "The port of the control gateway, on the loopback interface.",
        becomes="env HAB_LISTEN_CTL",
        example="9632",
        since="0.1",
        default=9632,
        listen=Listen("--listen-ctl", "HAB_LISTEN_CTL"),
    )
    probes: tuple[str, ...] = option(
        kinds.PROBES,
        "The probes to add. Probes that the container already has stay as they are.",
        becomes="readinessProbe, startupProbe, livenessProbe",
        example="readiness,startup",
        since="0.1",
        default=kinds.PROBE_NAMES,
        off_value="none",
    )
    ready_port: str = option(
        kinds.READY_PORT,
        "The port that must accept connections before the pod is Ready, however long that takes. auto: all TCP ports "
        "that the container declares, or after 30 seconds, any port that other pods can reach. none: only the "
        "Supervisor's health decides.",
        becomes="startupProbe",
        example="8080",
        default="auto",
        off_value="none",
        since="0.2",
    )
    pre_stop_sleep: int | None = option(
        kinds.SLEEP_SECONDS,
        "Seconds that the service keeps running after its pod is deleted, so that the pod can leave its Services. "
        "Unset: 2, or 4 in a leader group, or 0 in a Job. A `preStop` hook that the container has stays as it is.",
        becomes="lifecycle.preStop",
        unset=(2, 4, 0),
        example="10",
        since="0.2",
    )
    gateway_auth: str = option(
        kinds.choice("managed", "none"),
        "managed: other pods cannot read the HTTP gateway, which shows the configuration with its passwords. It "
        "requires a token that the controller creates, or listens on loopback with the discovery external or none. "
        "The probes then need a shell. none: any pod can read it.",
        becomes="env HAB_SUP_GATEWAY_AUTH_TOKEN, probes",
        example="none",
        default="managed",
        off_value="none",
        since="0.2",
    )
    gateway_auth_secret: str | None = option(
        kinds.OBJECT,
        "A Secret whose key `token` protects the HTTP gateway. The probes send it. The controller cannot, so prefer "
        "the managed token.",
        example="gateway-token",
        since="0.1",
        secret=SecretEnv("HAB_SUP_GATEWAY_AUTH_TOKEN", "token"),
    )
    health_check_interval: int | None = option(
        kinds.SECONDS,
        "How often the service's health-check hook runs, in seconds. The Supervisor's default is 30.",
        example="5",
        since="0.1",
        flag=Flag("--health-check-interval"),
        unset=(30,),
    )
    shutdown_timeout: int | None = option(
        kinds.SECONDS,
        "Seconds that the service gets to stop after its package's signal, in a restart and when its pod stops. The "
        "pod's grace period also limits the latter. Unset: a stopping pod gives it the grace period, and a restart "
        "8 seconds, or the time that the package names.",
        example="8",
        since="0.1",
        flag=Flag("--shutdown-timeout"),
        unset=(8,),
    )
    restart_delay: int | None = option(
        kinds.SLEEP_SECONDS,
        "Seconds that the Supervisor waits before it restarts a service that has crashed. In a leader group, another "
        "member takes over in that time. Needs Supervisor 1.6.491 or newer; older ones exit.",
        example="10",
        scope=POD_OR_POLICY,
        since="0.2",
        flag=Flag("--service-min-backoff-period", maximum="--service-max-backoff-period"),
        unset=(0,),
    )
    log_format: str = option(
        kinds.choice("text", "json"),
        "json: the Supervisor writes one JSON object per line.",
        example="json",
        since="0.1",
        default="text",
        flag=Flag("--json-logging", switch="json"),
        heading="Logs and events",
    )
    event_stream_application: str | None = option(
        kinds.WORD,
        "The application's name in Chef Automate.",
        example="shop",
        since="0.1",
        flag=Flag("--event-stream-application"),
    )
    event_stream_environment: str | None = option(
        kinds.WORD,
        "The environment's name in Chef Automate.",
        example="production",
        since="0.1",
        flag=Flag("--event-stream-environment"),
    )
    event_stream_site: str | None = option(
        kinds.WORD,
        "The site's name in Chef Automate.",
        example="frankfurt",
        since="0.1",
        flag=Flag("--event-stream-site"),
    )
    event_stream_url: str | None = option(
        kinds.EVENT_URL,
        "The address of the event stream. Also set the application, the environment and the token.",
        example="automate.example.com:4222",
        since="0.1",
        flag=Flag("--event-stream-url"),
    )
    event_stream_token_secret: str | None = option(
        kinds.OBJECT,
        "A Secret whose key `token` holds the token for Chef Automate.",
        example="automate-token",
        since="0.1",
        secret=SecretEnv("HAB_AUTOMATE_AUTH_TOKEN", "token"),
        alternatives=Alternatives(secret_flags=("--event-stream-token",)),
    )
    event_meta: tuple[str, ...] = option(
        kinds.list_of(kinds.META),
        "Key=value pairs that are added to every event.",
        example="team=payments,tier=1",
        since="0.1",
        default=(),
        flag=Flag("--event-meta", repeat=True),
    )

    @classmethod
    def from_values(cls, values: Mapping[str, Any]) -> Options:
        """Create options from parsed values, by field name.

        The defaults are class attributes, so only the given values are stored. This runs for every pod, and is much
        faster than the generated `__init__`, which sets every field.
        """
        options = object.__new__(cls)
        options.__dict__.update(values)
        return options


def _declared_options() -> Iterator[Option]:
    group = ""
    for declared_field in fields(Options):
        group = declared_field.metadata["group"] or group
        yield Option(
            name=declared_field.name.replace("_", "-"),
            field=declared_field.name,
            **{**declared_field.metadata, "group": group},
        )


REGISTRY = tuple(_declared_options())
BY_NAME: Mapping[str, Option] = {declared.name: declared for declared in REGISTRY}
FLAG_OPTIONS: tuple[tuple[Option, Flag], ...] = tuple(
    (declared, declared.flag) for declared in REGISTRY if declared.flag
)
ENV_OPTIONS: tuple[tuple[Option, Env], ...] = tuple((declared, declared.env) for declared in REGISTRY if declared.env)
LISTEN_OPTIONS: tuple[tuple[Option, Listen], ...] = tuple(
    (declared, declared.listen) for declared in REGISTRY if declared.listen
)
SECRET_OPTIONS: tuple[tuple[Option, SecretEnv], ...] = tuple(
    (declared, declared.secret) for declared in REGISTRY if declared.secret
)

FOLLOW = Option(
    name="follow",
    field="",
    kind=kinds.CHANNEL,
    default=None,
    doc="The Builder channel that the workload follows: when another release is promoted, the image's tag is updated.",
    becomes="the tag of the image, by the controller or by `habitat-webhook outdated --write`",
    scope=("workload",),
    since="0.2",
    example="stable",
    flag=None,
    secret=None,
    off_value=None,
    unset=(),
    group="On the workload itself",
)
FOLLOW_WINDOW = replace(
    FOLLOW,
    name="follow-window",
    kind=kinds.WINDOW,
    doc="When the controller may start rollouts for `habitat.sh/follow`. Without it, at any time.",
    becomes="nothing in the pods",
    example="Mon-Fri 09:00-17:00 Europe/Berlin",
)
WORKLOAD_OPTIONS: Mapping[str, Option] = {option.key: option for option in (FOLLOW, FOLLOW_WINDOW)}
"""Annotations on the metadata of a workload, not of its pods, so that changing them does not restart the pods."""
