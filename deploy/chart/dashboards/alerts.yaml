# Alert rules, for `rule_files` of Prometheus. With monitoring.alerts.enabled the chart creates a PrometheusRule from them.
# docs/runbook.md says how to route them, and what to do about each.
#
# The thresholds fit every healthy installation. To change a threshold, copy this file.
#
# Alerts about the installation have its namespace as a fixed label, because the API server's series and a missing series
# cannot provide it. The chart replaces that value. If you use this file with another namespace, replace it yourself.
#
# Each rule judges each value of the label `cluster` by itself. A pair of Prometheus servers stores each series twice, so
# sums first take the maximum for each `instance`.
#
# increase() ignores the first value of a series. So the rules for which one failure is enough count a new series in full.
# The API server creates a series at its first failure: it is new if it has fewer samples than its target has successful
# scrapes. Ours begin with their pod: they are new if Prometheus was already scraping other pods. A metric
# relabeling can give the API server's series a label `cluster` that its `up` lacks.
groups:
  - name: habitat-webhook.admission
    rules:
      # A cluster is known only by its series. So if it has none of ours, this fires only if no other cluster has any.
      - alert: HabitatWebhookAbsent
        expr: |-
          (group by (cluster) (habitat_webhook_leader) unless group by (cluster) (habitat_webhook_connections))
          or
          (absent(habitat_webhook_connections) and absent(habitat_webhook_leader))
        for: 2m
        labels: {severity: critical, namespace: habitat-webhook}
        annotations:
          summary: The webhook has no running pod that Prometheus can scrape.
          description: >-
            Prometheus has found no webhook pod for two minutes. With failurePolicy Fail, annotated pods
            cannot be created. If it finds no controller either, only this alert fires.
          runbook_url: https://github.com/habitat-webhook/habitat-webhook/blob/main/docs/reference/alerts.md#habitatwebhookabsent

      # The delay is longer than that of HabitatWebhookAbsent, so that an outage of all pods pages only once. After such an
      # outage, only new failures count.
      - alert: HabitatWebhookCallsFail
        expr: |-
          sum by (cluster, name) (
            max by (cluster, instance, name, operation, rejection_code) (
              (
                apiserver_admission_webhook_rejection_count{name=~".+[.]habitat[.]sh", error_type="calling_webhook_error"}
                and (
                  count_over_time(apiserver_admission_webhook_rejection_count{name=~".+[.]habitat[.]sh", error_type="calling_webhook_error"}[10m])
                    < on (cluster, job, instance) group_left () min by (cluster, job, instance) (sum_over_time(up[10m]))
                  or
                  count_over_time(apiserver_admission_webhook_rejection_count{name=~".+[.]habitat[.]sh", error_type="calling_webhook_error"}[10m])
                    < on (job, instance) group_left () min by (job, instance) (sum_over_time(up{cluster=""}[10m]))
                    unless on (cluster, job, instance) last_over_time(up[10m])
                )
              )
              or
              increase(apiserver_admission_webhook_rejection_count{name=~".+[.]habitat[.]sh", error_type="calling_webhook_error"}[10m])
            )
          ) > 0
          unless on (cluster) ALERTS{alertname="HabitatWebhookAbsent", alertstate="firing"}
          unless on (cluster) (
            last_over_time(ALERTS{alertname="HabitatWebhookAbsent", alertstate="firing"}[12m])
            unless on (cluster)
            increase(apiserver_admission_webhook_rejection_count{name=~".+[.]habitat[.]sh", error_type="calling_webhook_error"}[2m]) > 0
          )
        for: 4m
        labels: {severity: critical, namespace: habitat-webhook}
        annotations:
          summary: The API server rejects objects because the webhook does not respond.
          description: >-
            {{ $labels.name }} did not respond to {{ $value | humanize }} calls in ten minutes. The API server
            rejected these objects.
          runbook_url: https://github.com/habitat-webhook/habitat-webhook/blob/main/docs/reference/alerts.md#habitatwebhookcallsfail

      # The validating webhook always fails open, which leaves no pod without injection.
      - alert: HabitatWebhookFailsOpen
        expr: |-
          sum by (cluster, name) (
            max by (cluster, instance, name) (
              (
                apiserver_admission_webhook_fail_open_count{name=~"(.+[.])?inject[.]habitat[.]sh"}
                and (
                  count_over_time(apiserver_admission_webhook_fail_open_count{name=~"(.+[.])?inject[.]habitat[.]sh"}[10m])
                    < on (cluster, job, instance) group_left () min by (cluster, job, instance) (sum_over_time(up[10m]))
                  or
                  count_over_time(apiserver_admission_webhook_fail_open_count{name=~"(.+[.])?inject[.]habitat[.]sh"}[10m])
                    < on (job, instance) group_left () min by (job, instance) (sum_over_time(up{cluster=""}[10m]))
                    unless on (cluster, job, instance) last_over_time(up[10m])
                )
              )
              or
              increase(apiserver_admission_webhook_fail_open_count{name=~"(.+[.])?inject[.]habitat[.]sh"}[10m])
            )
          ) > 0
        labels: {severity: warning, namespace: habitat-webhook}
        annotations:
          summary: Pods are not injected because the webhook does not respond.
          description: >-
            {{ $labels.name }} did not respond to {{ $value | humanize }} calls in ten minutes. Because of
            failurePolicy Ignore, these objects were created without injection.
          runbook_url: https://github.com/habitat-webhook/habitat-webhook/blob/main/docs/reference/alerts.md#habitatwebhookfailsopen

      - alert: HabitatWebhookPodsNotInjected
        expr: |-
          max by (cluster) (habitat_webhook_pods_not_injected) > 0
        for: 15m
        labels: {severity: warning, namespace: habitat-webhook}
        annotations:
          summary: Annotated pods were not injected.
          description: >-
            {{ $value | humanize }} pods have habitat.sh/ annotations but were not injected. They were
            created before the webhook was installed, or while it did not respond.
          runbook_url: https://github.com/habitat-webhook/habitat-webhook/blob/main/docs/reference/alerts.md#habitatwebhookpodsnotinjected

      - alert: HabitatWebhookInternalErrors
        expr: |-
          sum by (cluster) (
            max by (cluster, instance) (
              (
                (habitat_webhook_errors_total{kind="internal"} unless on (cluster, instance) last_over_time(habitat_webhook_errors_total{kind="internal"}[1h] offset 10m))
                and on (cluster) habitat_webhook_build_info offset 10m
              )
              or
              increase(habitat_webhook_errors_total{kind="internal"}[10m])
            )
          ) > 0
        labels: {severity: critical, namespace: habitat-webhook}
        annotations:
          summary: The webhook fails with internal errors.
          description: >-
            {{ $value | humanize }} reviews ended with HTTP 500 in ten minutes. The webhook's log has a line
            with the uid of each.
          runbook_url: https://github.com/habitat-webhook/habitat-webhook/blob/main/docs/reference/alerts.md#habitatwebhookinternalerrors

      - alert: HabitatWebhookHandshakesFail
        expr: |-
          sum by (cluster) (max by (cluster, instance) (increase(habitat_webhook_errors_total{kind="tls"}[10m]))) > 5
        labels: {severity: warning, namespace: habitat-webhook}
        annotations:
          summary: TLS handshakes with the webhook fail.
          description: >-
            {{ $value | humanize }} handshakes failed in ten minutes. The most common cause is a caBundle
            that does not match the certificate.
          runbook_url: https://github.com/habitat-webhook/habitat-webhook/blob/main/docs/reference/alerts.md#habitatwebhookhandshakesfail

      - alert: HabitatWebhookOverloaded
        expr: |-
          sum by (cluster) (
            max by (cluster, instance) (
              (
                (habitat_webhook_errors_total{kind="overloaded"} unless on (cluster, instance) last_over_time(habitat_webhook_errors_total{kind="overloaded"}[1h] offset 10m))
                and on (cluster) habitat_webhook_build_info offset 10m
              )
              or
              increase(habitat_webhook_errors_total{kind="overloaded"}[10m])
            )
          ) > 0
        labels: {severity: warning, namespace: habitat-webhook}
        annotations:
          summary: The webhook is overloaded.
          description: >-
            The webhook refused {{ $value | humanize }} connections or reviews in ten minutes because it had
            too many at once.
          runbook_url: https://github.com/habitat-webhook/habitat-webhook/blob/main/docs/reference/alerts.md#habitatwebhookoverloaded

      - alert: HabitatWebhookSlow
        expr: |-
          histogram_quantile(0.99, sum by (cluster, le) (rate(habitat_webhook_review_duration_seconds_bucket[10m]))) > 0.1
        for: 10m
        labels: {severity: warning, namespace: habitat-webhook}
        annotations:
          summary: Reviews are slow.
          description: >-
            The slowest 1% of reviews take {{ $value | humanizeDuration }} or more. A few milliseconds are
            normal.
          runbook_url: https://github.com/habitat-webhook/habitat-webhook/blob/main/docs/reference/alerts.md#habitatwebhookslow

      - alert: HabitatWebhookNamespacesOld
        expr: |-
          max by (cluster) (habitat_webhook_namespaces_age_seconds) > 300
        for: 5m
        labels: {severity: warning, namespace: habitat-webhook}
        annotations:
          summary: The webhook receives no updates from the API server.
          description: >-
            The namespaces cached by a webhook pod are {{ $value | humanizeDuration }} old. Changes to
            namespace labels and defaults have no effect.
          runbook_url: https://github.com/habitat-webhook/habitat-webhook/blob/main/docs/reference/alerts.md#habitatwebhooknamespacesold

      - alert: HabitatWebhookPolicyRefused
        expr: |-
          max by (cluster) (habitat_webhook_policy_last_error) > 0
        for: 5m
        labels: {severity: warning, namespace: habitat-webhook}
        annotations:
          summary: The cluster-wide policy is invalid.
          description: >-
            A webhook pod refused the policy file. The last good policy stays in force; a pod that never had
            one is not ready.
          runbook_url: https://github.com/habitat-webhook/habitat-webhook/blob/main/docs/reference/alerts.md#habitatwebhookpolicyrefused
  - name: habitat-webhook.certificates
    rules:
      # A renewal is due when a third of the lifetime is left. If it is due later, replace Inf with three times the seconds
      # that are left then. With cert-manager, the chart does that for renewBefore.
      - alert: HabitatWebhookCertificateNotRenewed
        expr: |-
          min by (cluster) (
            habitat_webhook_certificate_expires_in_seconds < 0.25 * clamp_max(habitat_webhook_certificate_lifetime_seconds, Inf)
          )
        for: 15m
        labels: {severity: warning, namespace: habitat-webhook}
        annotations:
          summary: The webhook's certificate was not renewed in time.
          description: >-
            The certificate expires in {{ $value | humanizeDuration }}, and its renewal is overdue.
          runbook_url: https://github.com/habitat-webhook/habitat-webhook/blob/main/docs/reference/alerts.md#habitatwebhookcertificatenotrenewed

      - alert: HabitatWebhookCertificateExpires
        expr: |-
          min by (cluster) (
            habitat_webhook_certificate_expires_in_seconds < 0.1 * clamp_max(habitat_webhook_certificate_lifetime_seconds, Inf)
          )
        for: 5m
        labels: {severity: critical, namespace: habitat-webhook}
        annotations:
          summary: The webhook's certificate is about to expire.
          description: >-
            The certificate expires in {{ $value | humanizeDuration }}. After that, annotated pods cannot be created.
          runbook_url: https://github.com/habitat-webhook/habitat-webhook/blob/main/docs/reference/alerts.md#habitatwebhookcertificateexpires

      - alert: HabitatWebhookCertificateRefused
        expr: |-
          sum by (cluster) (
            max by (cluster, instance) (
              (
                (habitat_webhook_certificate_loads_total{result="refused"} unless on (cluster, instance) last_over_time(habitat_webhook_certificate_loads_total{result="refused"}[1h] offset 15m))
                and on (cluster) habitat_webhook_build_info offset 15m
              )
              or
              increase(habitat_webhook_certificate_loads_total{result="refused"}[15m])
            )
          ) > 0
        labels: {severity: warning, namespace: habitat-webhook}
        annotations:
          summary: The webhook refused a new certificate.
          description: >-
            The webhook refused {{ $value | humanize }} pairs of certificate and key, and still serves the
            previous pair.
          runbook_url: https://github.com/habitat-webhook/habitat-webhook/blob/main/docs/reference/alerts.md#habitatwebhookcertificaterefused

      - alert: HabitatWebhookCaNotReplaced
        expr: |-
          max by (cluster) (habitat_webhook_ca_expires_in_seconds / habitat_webhook_ca_lifetime_seconds) < 0.25
        for: 15m
        labels: {severity: warning, namespace: habitat-webhook}
        annotations:
          summary: The CA was not replaced in time.
          description: >-
            {{ $value | humanizePercentage }} of the CA's lifetime remain. The next CA is normally published
            when a third remains.
          runbook_url: https://github.com/habitat-webhook/habitat-webhook/blob/main/docs/reference/alerts.md#habitatwebhookcanotreplaced

      - alert: HabitatWebhookCaTroubled
        expr: |-
          max by (cluster, state) (habitat_webhook_ca_state{state=~"refused|early|expired"}) > 0
        for: 5m
        labels: {severity: critical, namespace: habitat-webhook}
        annotations:
          summary: The CA cannot be used.
          description: >-
            The controller reports the CA as {{ $labels.state }}. Certificates are not renewed.
          runbook_url: https://github.com/habitat-webhook/habitat-webhook/blob/main/docs/reference/alerts.md#habitatwebhookcatroubled

      - alert: HabitatWebhookCaBundleWrong
        expr: |-
          max by (cluster) (habitat_webhook_ca_bundles_wrong) > 0
        for: 5m
        labels: {severity: critical, namespace: habitat-webhook}
        annotations:
          summary: The API server has the wrong CA for the webhook.
          description: >-
            {{ $value | humanize }} entries of webhook configurations do not contain the CA, and the
            controller cannot repair them.
          runbook_url: https://github.com/habitat-webhook/habitat-webhook/blob/main/docs/reference/alerts.md#habitatwebhookcabundlewrong

      - alert: HabitatWebhookCaBundleFoughtOver
        expr: |-
          sum by (cluster) (max by (cluster, instance) (increase(habitat_webhook_ca_bundle_repairs_total{result="ok"}[1h]))) > 10
        labels: {severity: warning, namespace: habitat-webhook}
        annotations:
          summary: Another program overwrites the caBundle.
          description: >-
            The controller had to repair the caBundle {{ $value | humanize }} times in an hour.
          runbook_url: https://github.com/habitat-webhook/habitat-webhook/blob/main/docs/reference/alerts.md#habitatwebhookcabundlefoughtover

      - alert: HabitatWebhookCertificatesStuck
        expr: |-
          sum by (cluster) (max by (cluster, instance) (increase(habitat_webhook_certificate_failures_total[15m]))) > 5
        labels: {severity: warning, namespace: habitat-webhook}
        annotations:
          summary: The controller cannot manage the certificates.
          description: >-
            {{ $value | humanize }} attempts failed in 15 minutes. The controller's log has the reason.
          runbook_url: https://github.com/habitat-webhook/habitat-webhook/blob/main/docs/reference/alerts.md#habitatwebhookcertificatesstuck
  - name: habitat-webhook.rings
    rules:
      - alert: HabitatWebhookNoController
        expr: |-
          group by (cluster) (habitat_webhook_connections or habitat_webhook_leader)
          unless
          group by (cluster) (habitat_webhook_leader == 1)
        for: 5m
        labels: {severity: critical, namespace: habitat-webhook}
        annotations:
          summary: No controller is active.
          description: >-
            No controller holds the Lease, or Prometheus scrapes none. A failover can lose data, leader labels do
            not move, new pods get no peers, and certificates are not renewed.
          runbook_url: https://github.com/habitat-webhook/habitat-webhook/blob/main/docs/reference/alerts.md#habitatwebhooknocontroller

      - alert: HabitatWebhookTwoControllers
        expr: |-
          sum by (cluster) (max by (cluster, instance) (habitat_webhook_leader)) > 1
        for: 5m
        labels: {severity: critical, namespace: habitat-webhook}
        annotations:
          summary: More than one controller is active.
          description: >-
            {{ $value | humanize }} controllers report that they are the leader. The most likely cause is a
            second installation in the cluster.
          runbook_url: https://github.com/habitat-webhook/habitat-webhook/blob/main/docs/reference/alerts.md#habitatwebhooktwocontrollers

      - alert: HabitatWebhookControllerBlind
        expr: |-
          max by (cluster) (habitat_webhook_informer_silence_seconds) > 300
        for: 5m
        labels: {severity: warning, namespace: habitat-webhook}
        annotations:
          summary: The controller receives no updates from the API server.
          description: >-
            The last update was {{ $value | humanizeDuration }} ago. One a minute is normal.
          runbook_url: https://github.com/habitat-webhook/habitat-webhook/blob/main/docs/reference/alerts.md#habitatwebhookcontrollerblind

      - alert: HabitatWebhookPodsWithoutPeers
        expr: |-
          max by (cluster) (habitat_webhook_unseeded_pods) > 0
          and on (cluster) habitat_webhook_leader == 1
        for: 5m
        labels: {severity: warning, namespace: habitat-webhook}
        annotations:
          summary: Pods have no peers.
          description: >-
            {{ $value | humanize }} pods have no live peer although their ring has other live pods.
          runbook_url: https://github.com/habitat-webhook/habitat-webhook/blob/main/docs/reference/alerts.md#habitatwebhookpodswithoutpeers

      - alert: HabitatWebhookRingSplit
        expr: |-
          max by (cluster) (habitat_webhook_split_rings) > 0
        for: 3m
        labels: {severity: critical, namespace: habitat-webhook}
        annotations:
          summary: A ring is split and does not heal.
          description: >-
            In {{ $value | humanize }} rings, Supervisors have lost contact with each other for minutes.
            Rings normally heal within seconds.
          runbook_url: https://github.com/habitat-webhook/habitat-webhook/blob/main/docs/reference/alerts.md#habitatwebhookringsplit

      # A group that has its own series has its own alert, too.
      - alert: HabitatWebhookNoLeader
        expr: |-
          max by (cluster) (habitat_webhook_leaderless_groups)
          - (
            count by (cluster) (max by (cluster, namespace, exported_namespace, ring, group) (habitat_webhook_group_leader) == 0)
            or
            0 * max by (cluster) (habitat_webhook_leaderless_groups)
          ) > 0
        for: 2m
        labels: {severity: critical, namespace: habitat-webhook}
        annotations:
          summary: A leader group has no leader.
          description: >-
            In {{ $value | humanize }} groups no pod has the label habitat.sh/leader. Services that select the label
            have no endpoint.
          runbook_url: https://github.com/habitat-webhook/habitat-webhook/blob/main/docs/reference/alerts.md#habitatwebhooknoleader

      # A workload that has its own series has its own alert, too.
      - alert: HabitatWebhookServiceCrashLoop
        expr: |-
          max by (cluster) (habitat_webhook_crash_looping_pods)
          - (
            sum by (cluster) (max by (cluster, namespace, exported_namespace, kind, workload) (habitat_webhook_workload_crash_looping_pods))
            or
            0 * max by (cluster) (habitat_webhook_crash_looping_pods)
          ) > 0
        for: 5m
        labels: {severity: warning, namespace: habitat-webhook}
        annotations:
          summary: A service keeps restarting.
          description: >-
            In {{ $value | humanize }} pods the Supervisor restarts the service again and again. Their containers keep
            running, so Kubernetes counts no restarts.
          runbook_url: https://github.com/habitat-webhook/habitat-webhook/blob/main/docs/reference/alerts.md#habitatwebhookservicecrashloop

      - alert: HabitatWebhookRingOld
        expr: |-
          max by (cluster) (habitat_webhook_ring_former_members_max) >= 1000
        for: 15m
        labels: {severity: warning, namespace: habitat-webhook}
        annotations:
          summary: A ring has many former members.
          description: >-
            The Supervisors of a ring remember {{ $value | humanize }} former members. Each replaced pod adds one, and
            several thousand multiply the CPU time and the memory of every pod in the ring.
          runbook_url: https://github.com/habitat-webhook/habitat-webhook/blob/main/docs/reference/alerts.md#habitatwebhookringold

      - alert: HabitatWebhookRingsMerged
        expr: |-
          max by (cluster) (habitat_webhook_merged_rings) > 0
        for: 3m
        labels: {severity: critical, namespace: habitat-webhook}
        annotations:
          summary: Two rings have merged.
          description: >-
            {{ $value | humanize }} rings have members that belong to another ring. The merged rings may
            share a leader.
          runbook_url: https://github.com/habitat-webhook/habitat-webhook/blob/main/docs/reference/alerts.md#habitatwebhookringsmerged

      - alert: HabitatWebhookRingsOutOfReach
        expr: |-
          sum by (cluster) (max by (cluster, reason) (habitat_webhook_silent_rings{reason=~"unreachable|slow|closed|hidden"})) > 0
        for: 15m
        labels: {severity: warning, namespace: habitat-webhook}
        annotations:
          summary: The controller cannot reach Supervisors.
          description: >-
            {{ $value | humanize }} rings have Supervisors that do not respond to the controller. These rings do
            not heal after a network failure.
          runbook_url: https://github.com/habitat-webhook/habitat-webhook/blob/main/docs/reference/alerts.md#habitatwebhookringsoutofreach

      - alert: HabitatWebhookGatewayTokenRefused
        expr: |-
          max by (cluster) (habitat_webhook_token_refusing_pods) > 0
        for: 3m
        labels: {severity: warning, namespace: habitat-webhook}
        annotations:
          summary: Gateways refuse the managed token.
          description: >-
            The controller cannot query {{ $value | humanize }} pods. Their rings do not heal, and their leader labels
            do not move.
          runbook_url: https://github.com/habitat-webhook/habitat-webhook/blob/main/docs/reference/alerts.md#habitatwebhookgatewaytokenrefused

      - alert: HabitatWebhookRingKeyMissing
        expr: |-
          max by (cluster) (habitat_webhook_ring_keys_missing) > 0
        for: 5m
        labels: {severity: critical, namespace: habitat-webhook}
        annotations:
          summary: A ring key is missing.
          description: >-
            {{ $value | humanize }} managed ring keys were deleted while pods need them. New pods of these
            rings cannot start.
          runbook_url: https://github.com/habitat-webhook/habitat-webhook/blob/main/docs/reference/alerts.md#habitatwebhookringkeymissing

      - alert: HabitatWebhookForeignService
        expr: |-
          max by (cluster) (habitat_webhook_foreign_services) > 0
        for: 15m
        labels: {severity: warning, namespace: habitat-webhook}
        annotations:
          summary: The name of a ring's Service is taken.
          description: >-
            {{ $value | humanize }} rings have no Service, and so no DNS name, because another Service has
            that name. The controller does not change it.
          runbook_url: https://github.com/habitat-webhook/habitat-webhook/blob/main/docs/reference/alerts.md#habitatwebhookforeignservice

      - alert: HabitatWebhookRingsStuck
        expr: |-
          sum by (cluster) (max by (cluster, instance) (increase(habitat_webhook_reconcile_failures_total[15m]))) > 10
        labels: {severity: warning, namespace: habitat-webhook}
        annotations:
          summary: The controller cannot reconcile rings.
          description: >-
            {{ $value | humanize }} attempts failed in 15 minutes. The controller's log has the rings and
            the reasons.
          runbook_url: https://github.com/habitat-webhook/habitat-webhook/blob/main/docs/reference/alerts.md#habitatwebhookringsstuck

      - alert: HabitatWebhookPeersLate
        expr: |-
          histogram_quantile(0.99, sum by (cluster, le) (rate(habitat_webhook_peers_written_seconds_bucket[15m]))) > 10
        for: 15m
        labels: {severity: warning, namespace: habitat-webhook}
        annotations:
          summary: New pods get their peers late.
          description: >-
            The slowest 1% of new pods wait {{ $value | humanizeDuration }} or more for their peers. Less
            than a second is normal.
          runbook_url: https://github.com/habitat-webhook/habitat-webhook/blob/main/docs/reference/alerts.md#habitatwebhookpeerslate

      - alert: HabitatWebhookReleaseFailed
        expr: |-
          max by (cluster) (habitat_webhook_following_workloads{state="held"}) > 0
        labels: {severity: warning, namespace: habitat-webhook}
        annotations:
          summary: The rollout of a promoted release has failed.
          description: >-
            {{ $value | humanize }} workloads that follow a Builder channel returned to the previous release,
            because the rollout of the new one did not complete.
          runbook_url: https://github.com/habitat-webhook/habitat-webhook/blob/main/docs/reference/alerts.md#habitatwebhookreleasefailed

      - alert: HabitatWebhookBuilderSilent
        expr: |-
          max by (cluster) (habitat_webhook_builder_unanswered) > 0
        for: 1h
        labels: {severity: warning, namespace: habitat-webhook}
        annotations:
          summary: Promoted releases are not rolled out, because Builder does not respond.
          description: >-
            The controller does not know the release of {{ $value | humanize }} packages in the channels that
            workloads follow. The workloads keep their releases.
          runbook_url: https://github.com/habitat-webhook/habitat-webhook/blob/main/docs/reference/alerts.md#habitatwebhookbuildersilent

      - alert: HabitatWebhookEventsDropped
        expr: |-
          sum by (cluster) (max by (cluster, instance) (increase(habitat_webhook_events_dropped_total[1h]))) > 100
        labels: {severity: info, namespace: habitat-webhook}
        annotations:
          summary: Events were dropped.
          description: >-
            {{ $value | humanize }} occurrences in an hour were not written as Events, so kubectl describe
            does not show them.
          runbook_url: https://github.com/habitat-webhook/habitat-webhook/blob/main/docs/reference/alerts.md#habitatwebhookeventsdropped

  # These alerts have the namespace of the affected pods, so Alertmanager can route them to a team. A scrape may have moved
  # it to exported_namespace. The alerts get both labels, because the operator's enforcedNamespaceLabel overwrites the first.
  # An outage pages once: an alert is silent while another one fires for the same group. It also keeps firing
  # unless a controller has been active for two minutes, because the series of groups end with their controller.
  - name: habitat-webhook.groups
    rules:
      - alert: HabitatWebhookGroupNoLeader
        expr: |-
          max by (cluster, exported_namespace, namespace, ring, group) (
            label_replace(label_replace(
              habitat_webhook_group_leader,
              "namespace", "$1", "exported_namespace", "(.+)"), "exported_namespace", "$1", "namespace", "(.+)"
            )
          ) == 0
          unless on (cluster, exported_namespace, ring, group)
          ALERTS{alertname=~"HabitatWebhookGroup(WaitsForData|NotServing)", alertstate="firing"}
          or on (cluster, exported_namespace, ring, group)
          (
            max by (cluster, exported_namespace, namespace, ring, group) (ALERTS{alertname="HabitatWebhookGroupNoLeader", alertstate="firing"})
            and on (cluster) habitat_webhook_build_info
            unless on (cluster) (habitat_webhook_leader and min_over_time(habitat_webhook_leader[2m]) == 1 and habitat_webhook_leader offset 2m)
          )
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: A leader group has no leader.
          description: >-
            No pod leads {{ $labels.group }} in namespace {{ $labels.namespace }}, so it accepts no writes.
          runbook_url: https://github.com/habitat-webhook/habitat-webhook/blob/main/docs/reference/alerts.md#habitatwebhookgroupnoleader

      - alert: HabitatWebhookGroupWaitsForData
        expr: |-
          max by (cluster, exported_namespace, namespace, ring, group) (
            label_replace(label_replace(
              habitat_webhook_group_state{state="Waiting", reason=~"NoMemberHasData|LastWriteUnknown|RestoredWithoutRecord"},
              "namespace", "$1", "exported_namespace", "(.+)"), "exported_namespace", "$1", "namespace", "(.+)"
            )
          ) == 1
          or on (cluster, exported_namespace, ring, group)
          (
            max by (cluster, exported_namespace, namespace, ring, group) (ALERTS{alertname="HabitatWebhookGroupWaitsForData", alertstate="firing"})
            and on (cluster) habitat_webhook_build_info
            unless on (cluster) (habitat_webhook_leader and min_over_time(habitat_webhook_leader[2m]) == 1 and habitat_webhook_leader offset 2m)
          )
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: A leader group waits for a member that has its data.
          description: >-
            No member of {{ $labels.group }} in namespace {{ $labels.namespace }} that answers has the data, so the
            controller appoints no leader.
          runbook_url: https://github.com/habitat-webhook/habitat-webhook/blob/main/docs/reference/alerts.md#habitatwebhookgroupwaitsfordata

      - alert: HabitatWebhookGroupNotServing
        expr: |-
          max by (cluster, exported_namespace, namespace, ring, group) (
            label_replace(label_replace(
              habitat_webhook_group_not_serving,
              "namespace", "$1", "exported_namespace", "(.+)"), "exported_namespace", "$1", "namespace", "(.+)"
            )
          ) == 1
          unless on (cluster, exported_namespace, ring, group)
          ALERTS{alertname=~"HabitatWebhookGroup(WaitsForData|NoLeader)", alertstate="firing"}
          or on (cluster, exported_namespace, ring, group)
          (
            max by (cluster, exported_namespace, namespace, ring, group) (ALERTS{alertname="HabitatWebhookGroupNotServing", alertstate="firing"})
            and on (cluster) habitat_webhook_build_info
            unless on (cluster) (habitat_webhook_leader and min_over_time(habitat_webhook_leader[2m]) == 1 and habitat_webhook_leader offset 2m)
          )
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: A group cannot serve its clients.
          description: >-
            The pods that the clients of {{ $labels.group }} in namespace {{ $labels.namespace }} need are not Ready.
            habitat-webhook status -n {{ $labels.namespace }} shows why.
          runbook_url: https://github.com/habitat-webhook/habitat-webhook/blob/main/docs/reference/alerts.md#habitatwebhookgroupnotserving

      # The range bridges a change of the active controller, which would otherwise page again.
      - alert: HabitatWebhookGroupDataLost
        expr: |-
          time() - max by (cluster, exported_namespace, namespace, ring, group) (
            label_replace(label_replace(
              max_over_time(habitat_webhook_group_data_lost_timestamp_seconds[15m]),
              "namespace", "$1", "exported_namespace", "(.+)"), "exported_namespace", "$1", "namespace", "(.+)"
            )
          ) < 24 * 3600
        labels: {severity: critical}
        annotations:
          summary: A leader group has lost data.
          description: >-
            {{ $labels.group }} in namespace {{ $labels.namespace }} continued without its latest data
            {{ $value | humanizeDuration }} ago.
          runbook_url: https://github.com/habitat-webhook/habitat-webhook/blob/main/docs/reference/alerts.md#habitatwebhookgroupdatalost

      - alert: HabitatWebhookGroupDataInAnotherGroup
        expr: |-
          max by (cluster, exported_namespace, namespace, ring, group) (
            label_replace(label_replace(
              habitat_webhook_group_state{state="Waiting", reason="DataInAnotherGroup"},
              "namespace", "$1", "exported_namespace", "(.+)"), "exported_namespace", "$1", "namespace", "(.+)"
            )
          ) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: An edit has stalled a rollout, because the new pods would start without the data.
          description: >-
            An edit has moved pods in namespace {{ $labels.namespace }} to the group {{ $labels.group }} of the ring
            {{ $labels.ring }}, while the old pods have the data. habitat-webhook status -n {{ $labels.namespace }}
            shows the edit, and the commands that undo it, move the data, or start empty.
          runbook_url: https://github.com/habitat-webhook/habitat-webhook/blob/main/docs/reference/alerts.md#habitatwebhookgroupdatainanothergroup

      - alert: HabitatWebhookGroupOneCopyLeft
        expr: |-
          max by (cluster, exported_namespace, namespace, ring, group) (
            label_replace(label_replace(
              habitat_webhook_group_members_with_data,
              "namespace", "$1", "exported_namespace", "(.+)"), "exported_namespace", "$1", "namespace", "(.+)"
            )
          ) == 1
          and
          max by (cluster, exported_namespace, namespace, ring, group) (
            label_replace(label_replace(
              habitat_webhook_group_members,
              "namespace", "$1", "exported_namespace", "(.+)"), "exported_namespace", "$1", "namespace", "(.+)"
            )
          ) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Only one member of a leader group has its data.
          description: >-
            Only one Ready member of {{ $labels.group }} in namespace {{ $labels.namespace }} has the data. If it fails,
            the group waits for it or loses data.
          runbook_url: https://github.com/habitat-webhook/habitat-webhook/blob/main/docs/reference/alerts.md#habitatwebhookgrouponecopyleft

      - alert: HabitatWebhookGroupMajorityOnOneNode
        expr: |-
          max by (cluster, exported_namespace, namespace, ring, group, node) (
            label_replace(label_replace(
              habitat_webhook_group_majority_on_one_node,
              "namespace", "$1", "exported_namespace", "(.+)"), "exported_namespace", "$1", "namespace", "(.+)"
            )
          ) == 1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: One node runs most pods of a leader group.
          description: >-
            If the node {{ $labels.node }} fails, {{ $labels.group }} in namespace {{ $labels.namespace }} loses its
            majority.
          runbook_url: https://github.com/habitat-webhook/habitat-webhook/blob/main/docs/reference/alerts.md#habitatwebhookgroupmajorityononenode

      - alert: HabitatWebhookWorkloadCrashLoop
        expr: |-
          max by (cluster, exported_namespace, namespace, kind, workload) (
            label_replace(label_replace(
              habitat_webhook_workload_crash_looping_pods,
              "namespace", "$1", "exported_namespace", "(.+)"), "exported_namespace", "$1", "namespace", "(.+)"
            )
          ) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The service of a workload keeps restarting.
          description: >-
            In {{ $value | humanize }} pods of {{ $labels.kind }} {{ $labels.workload }} in namespace
            {{ $labels.namespace }}, the Supervisor restarts the service again and again.
          runbook_url: https://github.com/habitat-webhook/habitat-webhook/blob/main/docs/reference/alerts.md#habitatwebhookworkloadcrashloop

      - alert: HabitatWebhookGroupsOmitted
        expr: |-
          max by (cluster, exported_namespace, namespace) (
            label_replace(label_replace(
              habitat_webhook_omitted_groups_and_workloads,
              "namespace", "$1", "exported_namespace", "(.+)"), "exported_namespace", "$1", "namespace", "(.+)"
            )
          ) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Leader groups or workloads have no metrics.
          description: >-
            {{ $value | humanize }} groups or workloads in namespace {{ $labels.namespace }} have no series and no
            alerts of their own, because the limit is reached.
          runbook_url: https://github.com/habitat-webhook/habitat-webhook/blob/main/docs/reference/alerts.md#habitatwebhookgroupsomitted
