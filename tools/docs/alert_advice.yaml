# What to do about each alert of the chart, as Markdown with links relative to docs/. alerts_page.py reads this.
HabitatWebhookAbsent: >-
  Take a [first look](runbook.md#first-look), also at the controller. If pods run, check `monitoring.labels` and your
  NetworkPolicies.
HabitatWebhookCallsFail: >-
  The webhook has pods, but calls fail. Compare the Event `FailedCreate` with the [symptoms](runbook.md#symptoms). [On
  AKS](install.md#aks), it may never end.
HabitatWebhookFailsOpen: >-
  Compare the [symptoms](runbook.md#symptoms). Afterward, [restart the pods that were not
  injected](runbook.md#find-pods-that-were-not-injected).
HabitatWebhookPodsNotInjected: >-
  Some pods were created without the webhook. [Find them](runbook.md#find-pods-that-were-not-injected), and restart
  their workloads.
HabitatWebhookInternalErrors: >-
  [Start the pods without the webhook](runbook.md#start-pods-while-the-webhook-is-down), and report the error from its
  log.
HabitatWebhookHandshakesFail: >-
  The log has the client's address. If it is the API server, see [Certificate errors](runbook.md#certificate-errors).
HabitatWebhookOverloaded: >-
  The webhook refuses connections or reviews. Raise `serve.replicas`, or [block other
  clients](security.md#who-can-call-the-webhook).
HabitatWebhookSlow: >-
  Check the webhook's CPU, and the latency of the API server.
HabitatWebhookNamespacesOld: >-
  A webhook pod gets no updates from the API server. Read its log. If only one pod is affected, delete it.
HabitatWebhookPolicyRefused: >-
  Correct the [policy](policy.md) before a webhook pod restarts. The Event `PolicyRefused` names the invalid line.
HabitatWebhookCertificateNotRenewed: >-
  The renewal is overdue. By default, 7.5 days are left. See [Certificate errors](runbook.md#certificate-errors).
HabitatWebhookCertificateExpires: >-
  The renewal is still overdue. By default, three days are left. See [Certificate
  errors](runbook.md#certificate-errors).
HabitatWebhookCertificateRefused: >-
  The old certificate stays in use. The webhook's log names the missing or damaged file.
HabitatWebhookCaNotReplaced: >-
  Less than a quarter of the CA's lifetime is left. See [Certificate errors](runbook.md#certificate-errors).
HabitatWebhookCaTroubled: >-
  The CA is foreign, damaged, not valid yet, or expired. See [Certificate errors](runbook.md#certificate-errors).
HabitatWebhookCaBundleWrong: >-
  The controller cannot write the `caBundle`. The Event `CaBundleNotRepaired` has the reason.
HabitatWebhookCaBundleFoughtOver: >-
  Another program, usually [Argo CD](integrations.md#argo-cd-and-flux), keeps overwriting the `caBundle`.
HabitatWebhookCertificatesStuck: >-
  The check of the certificates keeps failing. Read the controller's log.
HabitatWebhookNoController: >-
  Check the pods of the controller, and [postpone rollouts and drains](runbook.md#while-the-controller-is-down).
HabitatWebhookTwoControllers: >-
  Remove the second installation, or the second value of `--lease`.
HabitatWebhookControllerBlind: >-
  A controller gets no updates from the API server. Read its log. If only one pod is affected, delete it.
HabitatWebhookPodsWithoutPeers: >-
  New pods cannot join their ring. Run `status`.
HabitatWebhookRingSplit: >-
  Run `status`. Usually, the network [blocks gossip](rings.md#networkpolicies).
HabitatWebhookNoLeader: >-
  Run `status`. This alert covers the groups beyond the limit on series, which get no alerts of their own.
HabitatWebhookServiceCrashLoop: >-
  Run `status`. This alert covers the workloads beyond the limit on series, which get no alerts of their own.
HabitatWebhookRingOld: >-
  `status` names the ring, and the workloads that need `discovery: services`. The alert ends when its team [moves to a
  fresh ring](rings.md#old-rings).
HabitatWebhookRingsMerged: >-
  [Give both rings a key](security.md#rings-without-a-key), which loses the data of groups without PVCs.
HabitatWebhookRingsOutOfReach: >-
  Some rings do not heal. [Allow the controller's connections](rings.md#networkpolicies).
HabitatWebhookGatewayTokenRefused: >-
  Healing and failover have stopped for some pods. Run `status`.
HabitatWebhookRingKeyMissing: >-
  The Event `RingKeyMissing` says how to restore the key.
HabitatWebhookForeignService: >-
  Rename the ring, or the Service that `status` names.
HabitatWebhookRingsStuck: >-
  Updates of rings keep failing. Search the controller's log for `ring not reconciled`.
HabitatWebhookPeersLate: >-
  Check whether the API server is slow, or throttles the controller.
HabitatWebhookReleaseFailed: >-
  `status` shows the workloads as [`held`](releases.md#when-a-rollout-fails). Promote a corrected release.
HabitatWebhookBuilderSilent: >-
  Search the controller's log for `Builder query failed`.
HabitatWebhookEventsDropped: >-
  The log has the dropped Events. Nothing else is affected.
HabitatWebhookGroupNoLeader: >-
  The group accepts no writes. `status` names [the cause](leaders.md#when-no-pod-has-the-label).
HabitatWebhookGroupWaitsForData: >-
  Bring back a copy that `status` names, or [continue without it](leaders.md#continue-without-a-copy).
HabitatWebhookGroupNotServing: >-
  The pods that clients need are not Ready. Run `status`.
HabitatWebhookGroupDataLost: >-
  Check the data, [restore it](backups.md) if necessary, and silence the alert, which lasts 24 hours.
HabitatWebhookGroupDataInAnotherGroup: >-
  Choose one of the [ways out](rings.md#move-a-group-to-another-ring) that `status` prints.
HabitatWebhookGroupOneCopyLeft: >-
  Only one pod has the data, so neither delete it nor drain its node. `status` says why the others are not Ready.
HabitatWebhookGroupMajorityOnOneNode: >-
  Add `topologySpreadConstraints` for `kubernetes.io/hostname`. If you have them, check that other nodes have room,
  and delete a follower's pod on the named node.
HabitatWebhookWorkloadCrashLoop: >-
  A service keeps restarting. `status` shows the failing hook and its output.
HabitatWebhookGroupsOmitted: >-
  Groups beyond [the limit](reference/metrics.md#series-of-groups-and-workloads) have only the cluster-wide alerts.
  Remove the groups that you do not need.
