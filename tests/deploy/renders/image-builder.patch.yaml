- {op: remove, path: /Namespace habitat-webhook}
- op: add
  path: /NetworkPolicy habitat-webhook-controller/spec/egress/2
  value:
    ports:
    - {protocol: TCP}
- {op: replace, path: /Deployment habitat-webhook-controller/metadata/annotations/chart.habitat.sh~1permissions, value: '{"habitat-webhook-certificates":{"cluster":[{"apiGroups":["admissionregistration.k8s.io"],"resources":["mutatingwebhookconfigurations","validatingwebhookconfigurations"],"verbs":["list","watch"]},{"apiGroups":["admissionregistration.k8s.io"],"resourceNames":["habitat-webhook"],"resources":["mutatingwebhookconfigurations","validatingwebhookconfigurations"],"verbs":["patch"]}],"own":[{"apiGroups":[""],"resourceNames":["habitat-webhook-ca","habitat-webhook-tls"],"resources":["secrets"],"verbs":["get","update"]},{"apiGroups":[""],"resources":["secrets"],"verbs":["create"]}]},"habitat-webhook-controller":{"cluster":[{"apiGroups":[""],"resources":["namespaces"],"verbs":["list"]}],"own":[{"apiGroups":["coordination.k8s.io"],"resourceNames":["habitat-webhook-controller"],"resources":["leases"],"verbs":["get","update"]},{"apiGroups":[""],"resourceNames":["habitat-webhook-ring-keys"],"resources":["secrets"],"verbs":["get"]},{"apiGroups":[""],"resourceNames":["habitat-webhook-keyless-rings"],"resources":["configmaps"],"verbs":["patch"]},{"apiGroups":["coordination.k8s.io"],"resources":["leases"],"verbs":["create"]},{"apiGroups":[""],"resources":["secrets"],"verbs":["create"]}],"teams":[{"apiGroups":[""],"resources":["pods"],"verbs":["list","watch","patch"]},{"apiGroups":[""],"resources":["events"],"verbs":["list"]},{"apiGroups":[""],"resources":["services"],"verbs":["list","watch","create","update","delete"]},{"apiGroups":[""],"resources":["persistentvolumeclaims"],"verbs":["get"]},{"apiGroups":[""],"resources":["configmaps"],"verbs":["get","list","watch"]},{"apiGroups":[""],"resources":["secrets"],"verbs":["create"]},{"apiGroups":[""],"resources":["secrets"],"verbs":["delete"]},{"apiGroups":[""],"resourceNames":["habitat-ring-key-copies"],"resources":["secrets"],"verbs":["get","update"]},{"apiGroups":[""],"resourceNames":["habitat-ring-default-key"],"resources":["secrets"],"verbs":["get"]},{"apiGroups":["events.k8s.io"],"resources":["events"],"verbs":["create","patch"]}]},"habitat-webhook-follow":{"teams":[{"apiGroups":["apps"],"resources":["deployments","statefulsets","daemonsets"],"verbs":["list","watch","patch"]}]},"habitat-webhook-start-rollouts":{"teams":[{"apiGroups":["apps"],"resources":["deployments","statefulsets","daemonsets"],"verbs":["patch"]}]}}'}
- {op: add, path: /Deployment habitat-webhook-controller/spec/template/spec/containers/0/args/7, value: --start-rollouts}
- {op: add, path: /Deployment habitat-webhook-controller/spec/template/spec/containers/0/args/8, value: --follow}
- {op: add, path: /Deployment habitat-webhook-controller/spec/template/spec/containers/0/args/9, value: '--follow-builder=https://bldr.habitat.sh'}
- {op: add, path: /Deployment habitat-webhook-controller/spec/template/spec/containers/0/args/10, value: --follow-target=x86_64-linux}
- {op: add, path: /Deployment habitat-webhook-controller/spec/template/spec/containers/0/args/11, value: --follow-interval=60}
- {op: add, path: /Deployment habitat-webhook-controller/spec/template/spec/containers/0/args/12, value: '--follow-registries=registry.example.com:5000'}
- {op: add, path: /Deployment habitat-webhook-controller/spec/template/spec/containers/0/args/13, value: --follow-token-file=/etc/habitat-webhook/builder/token}
- {op: add, path: /Deployment habitat-webhook-controller/spec/template/spec/containers/0/args/14, value: --follow-ca=/etc/habitat-webhook/ca/ca.crt}
- {op: add, path: /Deployment habitat-webhook-controller/spec/template/spec/containers/0/args/15, value: '--follow-image-builder=http://habitat-webhook-image-builder.habitat-webhook.svc:8081'}
- op: add
  path: /Deployment habitat-webhook-controller/spec/template/spec/containers/0/volumeMounts/2
  value: {name: builder, mountPath: /etc/habitat-webhook/builder, readOnly: true}
- op: add
  path: /Deployment habitat-webhook-controller/spec/template/spec/containers/0/volumeMounts/3
  value: {name: ca, mountPath: /etc/habitat-webhook/ca, readOnly: true}
- op: add
  path: /Deployment habitat-webhook-controller/spec/template/spec/volumes/2
  value:
    name: builder
    secret:
      secretName: builder
      items:
      - {key: token, path: token}
      optional: true
- op: add
  path: /Deployment habitat-webhook-controller/spec/template/spec/volumes/3
  value:
    name: ca
    configMap:
      name: authorities
      items:
      - {key: ca.crt, path: ca.crt}
      optional: true
- op: add
  path: /NetworkPolicy habitat-webhook-image-builder
  value:
    apiVersion: networking.k8s.io/v1
    kind: NetworkPolicy
    metadata:
      name: habitat-webhook-image-builder
      namespace: habitat-webhook
      labels: {app.kubernetes.io/component: image-builder, app.kubernetes.io/name: habitat-webhook, app.kubernetes.io/version: version-placeholder}
    spec:
      podSelector:
        matchLabels: {app.kubernetes.io/name: habitat-webhook, app.kubernetes.io/component: image-builder}
      policyTypes: [Ingress, Egress]
      ingress:
      - from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: habitat-webhook, app.kubernetes.io/component: controller}
        ports:
        - {port: images, protocol: TCP}
      - ports:
        - {port: health, protocol: TCP}
      egress:
      - ports:
        - {protocol: TCP}
        - {port: 53, protocol: UDP}
        - {port: 5353, protocol: UDP}
- op: add
  path: /ClusterRole habitat-webhook-follow
  value:
    apiVersion: rbac.authorization.k8s.io/v1
    kind: ClusterRole
    metadata:
      name: habitat-webhook-follow
      labels: {app.kubernetes.io/component: controller, app.kubernetes.io/name: habitat-webhook, app.kubernetes.io/version: version-placeholder}
    rules:
    - apiGroups: [apps]
      resources: [deployments, statefulsets, daemonsets]
      verbs: [list, watch, patch]
- op: add
  path: /ClusterRole habitat-webhook-start-rollouts
  value:
    apiVersion: rbac.authorization.k8s.io/v1
    kind: ClusterRole
    metadata:
      name: habitat-webhook-start-rollouts
      labels: {app.kubernetes.io/component: controller, app.kubernetes.io/name: habitat-webhook, app.kubernetes.io/version: version-placeholder}
    rules:
    - apiGroups: [apps]
      resources: [deployments, statefulsets, daemonsets]
      verbs: [patch]
- op: add
  path: /ClusterRoleBinding habitat-webhook-follow
  value:
    apiVersion: rbac.authorization.k8s.io/v1
    kind: ClusterRoleBinding
    metadata:
      name: habitat-webhook-follow
      labels: {app.kubernetes.io/component: controller, app.kubernetes.io/name: habitat-webhook, app.kubernetes.io/version: version-placeholder}
    roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: habitat-webhook-follow}
    subjects:
    - {kind: ServiceAccount, name: habitat-webhook-controller, namespace: habitat-webhook}
- op: add
  path: /ClusterRoleBinding habitat-webhook-start-rollouts
  value:
    apiVersion: rbac.authorization.k8s.io/v1
    kind: ClusterRoleBinding
    metadata:
      name: habitat-webhook-start-rollouts
      labels: {app.kubernetes.io/component: controller, app.kubernetes.io/name: habitat-webhook, app.kubernetes.io/version: version-placeholder}
    roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: habitat-webhook-start-rollouts}
    subjects:
    - {kind: ServiceAccount, name: habitat-webhook-controller, namespace: habitat-webhook}
- op: add
  path: /Service habitat-webhook-image-builder
  value:
    apiVersion: v1
    kind: Service
    metadata:
      name: habitat-webhook-image-builder
      namespace: habitat-webhook
      labels: {app.kubernetes.io/component: image-builder, app.kubernetes.io/name: habitat-webhook, app.kubernetes.io/version: version-placeholder}
    spec:
      selector: {app.kubernetes.io/name: habitat-webhook, app.kubernetes.io/component: image-builder}
      ports:
      - {name: images, port: 8081, targetPort: images, protocol: TCP}
- op: add
  path: /Deployment habitat-webhook-image-builder
  value:
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      name: habitat-webhook-image-builder
      namespace: habitat-webhook
      labels: {app.kubernetes.io/component: image-builder, app.kubernetes.io/name: habitat-webhook, app.kubernetes.io/version: version-placeholder}
    spec:
      replicas: 1
      selector:
        matchLabels: {app.kubernetes.io/name: habitat-webhook, app.kubernetes.io/component: image-builder}
      strategy: {type: Recreate}
      template:
        metadata:
          labels: {app.kubernetes.io/component: image-builder, app.kubernetes.io/name: habitat-webhook}
          annotations: {cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes: cache}
        spec:
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext:
            runAsNonRoot: true
            runAsUser: 65532
            runAsGroup: 65532
            fsGroup: 65532
            seccompProfile: {type: RuntimeDefault}
          nodeSelector: {kubernetes.io/os: linux}
          topologySpreadConstraints:
          - topologyKey: kubernetes.io/hostname
            maxSkew: 1
            whenUnsatisfiable: DoNotSchedule
            nodeTaintsPolicy: Honor
            labelSelector:
              matchLabels: {app.kubernetes.io/name: habitat-webhook, app.kubernetes.io/component: image-builder}
            matchLabelKeys: [pod-template-hash]
          - topologyKey: topology.kubernetes.io/zone
            maxSkew: 1
            whenUnsatisfiable: ScheduleAnyway
            labelSelector:
              matchLabels: {app.kubernetes.io/name: habitat-webhook, app.kubernetes.io/component: image-builder}
            matchLabelKeys: [pod-template-hash]
          containers:
          - name: image-builder
            image: habitat-webhook:version-placeholder
            imagePullPolicy: IfNotPresent
            securityContext:
              allowPrivilegeEscalation: false
              readOnlyRootFilesystem: true
              capabilities:
                drop: [ALL, NET_RAW]
            resources:
              limits: {memory: 256Mi}
              requests: {cpu: 50m, ephemeral-storage: 10Gi, memory: 128Mi}
            env:
            - {name: HTTPS_PROXY, value: 'http://proxy.example.com:3128'}
            - {name: XDG_CACHE_HOME, value: /var/cache}
            startupProbe:
              httpGet: {path: /livez, port: health}
              periodSeconds: 1
              failureThreshold: 60
            livenessProbe:
              httpGet: {path: /livez, port: health}
              periodSeconds: 10
              timeoutSeconds: 5
            readinessProbe:
              httpGet: {path: /readyz, port: health}
              periodSeconds: 3
              timeoutSeconds: 3
              failureThreshold: 2
            args: [image-builder, '--listen=0.0.0.0:8081', '--metrics-listen=0.0.0.0:8080', '--origins=acme,shop', --supervisor=auto, --cache-size=10, --registry-config=/etc/habitat-webhook/registries/config.json, '--registries=registry.example.com:5000', '--builder=https://bldr.habitat.sh', --target=x86_64-linux, --token-file=/etc/habitat-webhook/builder/token, --ca=/etc/habitat-webhook/ca/ca.crt, --log-level=info]
            ports:
            - {name: images, containerPort: 8081, protocol: TCP}
            - {name: health, containerPort: 8080, protocol: TCP}
            volumeMounts:
            - {name: cache, mountPath: /var/cache}
            - {name: registries, mountPath: /etc/habitat-webhook/registries, readOnly: true}
            - {name: builder, mountPath: /etc/habitat-webhook/builder, readOnly: true}
            - {name: ca, mountPath: /etc/habitat-webhook/ca, readOnly: true}
          volumes:
          - name: cache
            emptyDir: {sizeLimit: 10Gi}
          - name: registries
            secret:
              secretName: pusher
              items:
              - {key: .dockerconfigjson, path: config.json}
              optional: true
          - name: builder
            secret:
              secretName: builder
              items:
              - {key: token, path: token}
              optional: true
          - name: ca
            configMap:
              name: authorities
              items:
              - {key: ca.crt, path: ca.crt}
              optional: true
- op: add
  path: /ValidatingAdmissionPolicy habitat-webhook-controller-workloads
  value:
    apiVersion: admissionregistration.k8s.io/v1
    kind: ValidatingAdmissionPolicy
    metadata:
      name: habitat-webhook-controller-workloads
      labels: {app.kubernetes.io/component: controller, app.kubernetes.io/name: habitat-webhook, app.kubernetes.io/version: version-placeholder}
    spec:
      failurePolicy: Fail
      matchConstraints:
        matchPolicy: Equivalent
        namespaceSelector: {}
        objectSelector: {}
        resourceRules:
        - apiGroups: [apps]
          apiVersions: [v1]
          operations: ['*']
          scope: '*'
          resources: [deployments, statefulsets, daemonsets, deployments/*, statefulsets/*, daemonsets/*]
      matchConditions:
      - {name: controller, expression: 'has(request.userInfo.username) && request.userInfo.username == ''system:serviceaccount:habitat-webhook:habitat-webhook-controller'''}
      variables:
      - {name: target, expression: 'request.resource.resource + (has(request.subResource) && request.subResource != '''' ? ''/'' + request.subResource : '''')'}
      - {name: update, expression: 'request.operation == ''UPDATE'' && variables.target in [''deployments'', ''statefulsets'', ''daemonsets'']'}
      - {name: checksum, expression: variables.update && has(request.options.fieldManager) && request.options.fieldManager == 'habitat-webhook-config'}
      - {name: release, expression: variables.update && !variables.checksum}
      - {name: annotations, expression: 'has(object.metadata.annotations) ? object.metadata.annotations : {}'}
      - {name: oldAnnotations, expression: 'has(oldObject.metadata.annotations) ? oldObject.metadata.annotations : {}'}
      - {name: labels, expression: 'has(object.metadata.labels) ? object.metadata.labels : {}'}
      - {name: oldLabels, expression: 'has(oldObject.metadata.labels) ? oldObject.metadata.labels : {}'}
      - {name: foreignAnnotations, expression: '(variables.annotations.filter(k, !(k in variables.oldAnnotations) || variables.annotations[k] != variables.oldAnnotations[k]) + variables.oldAnnotations.filter(k, !(k in variables.annotations))) .filter(k, !(k in [''habitat.sh/follow-status'', ''deprecated.daemonset.template.generation'']))'}
      - {name: foreignLabels, expression: '(variables.labels.filter(k, !(k in variables.oldLabels) || variables.labels[k] != variables.oldLabels[k]) + variables.oldLabels.filter(k, !(k in variables.labels))) .filter(k, k != ''habitat.sh/followed'')'}
      - {name: foreignMetadata, expression: '(dyn(object.metadata).filter(f, !(f in dyn(oldObject.metadata)) || dyn(object.metadata)[f] != dyn(oldObject.metadata)[f]) + dyn(oldObject.metadata).filter(f, !(f in dyn(object.metadata)))) .filter(f, !(f in [''annotations'', ''labels'', ''managedFields'', ''resourceVersion'', ''generation'']))'}
      - {name: foreignFields, expression: '(dyn(object).filter(f, !(f in dyn(oldObject)) || dyn(object)[f] != dyn(oldObject)[f]) + dyn(oldObject).filter(f, !(f in dyn(object)))).filter(f, !(f in [''metadata'', ''spec''])) + (dyn(object.spec).filter(f, !(f in dyn(oldObject.spec)) || dyn(object.spec)[f] != dyn(oldObject.spec)[f]) + dyn(oldObject.spec).filter(f, !(f in dyn(object.spec)))).filter(f, f != ''template'')'}
      - {name: pod, expression: object.spec.template}
      - {name: oldPod, expression: oldObject.spec.template}
      - {name: foreignPodFields, expression: '(dyn(variables.pod).filter(f, !(f in dyn(variables.oldPod)) || dyn(variables.pod)[f] != dyn(variables.oldPod)[f]) + dyn(variables.oldPod).filter(f, !(f in dyn(variables.pod)))).filter(f, f != ''spec'') + (dyn(variables.pod.spec).filter(f, !(f in dyn(variables.oldPod.spec)) || dyn(variables.pod.spec)[f] != dyn(variables.oldPod.spec)[f]) + dyn(variables.oldPod.spec).filter(f, !(f in dyn(variables.pod.spec)))) .filter(f, !(f in [''containers'', ''initContainers'']))'}
      - {name: containers, expression: 'variables.pod.spec.containers + (has(variables.pod.spec.initContainers) ? variables.pod.spec.initContainers : [])'}
      - {name: oldContainers, expression: 'variables.oldPod.spec.containers + (has(variables.oldPod.spec.initContainers) ? variables.oldPod.spec.initContainers : [])'}
      - {name: changed, expression: 'variables.containers.filter(new, !variables.oldContainers.exists(old, old.name == new.name && old == new))'}
      - {name: podAnnotations, expression: 'has(variables.pod.metadata.annotations) ? variables.pod.metadata.annotations : {}'}
      - {name: oldPodAnnotations, expression: 'has(variables.oldPod.metadata.annotations) ? variables.oldPod.metadata.annotations : {}'}
      validations:
      - {expression: variables.update, reason: Forbidden, message: 'the controller of habitat-webhook may only update Deployments, StatefulSets and DaemonSets', messageExpression: '''the controller of habitat-webhook may only update Deployments, StatefulSets and DaemonSets; '' + ''this is '' + request.operation + '' '' + variables.target'}
      - {expression: '!variables.release || ''habitat.sh/follow'' in variables.oldAnnotations', reason: Forbidden, message: the controller of habitat-webhook may change only workloads with the annotation habitat.sh/follow}
      - {expression: '!variables.release || size(variables.foreignFields) == 0 && size(variables.foreignPodFields) == 0', reason: Forbidden, message: the controller of habitat-webhook may change only the images of a workload, messageExpression: '''the controller of habitat-webhook may not change these fields of a workload: '' + (variables.foreignFields + variables.foreignPodFields).join('', '')'}
      - {expression: '!variables.release || size(variables.foreignMetadata) == 0', reason: Forbidden, message: the controller of habitat-webhook may change only its own annotation and label, messageExpression: '''the controller of habitat-webhook may not change these fields of a workload\''s metadata: '' + variables.foreignMetadata.join('', '')'}
      - {expression: '!variables.release || size(variables.foreignAnnotations) == 0 && size(variables.foreignLabels) == 0', reason: Forbidden, message: the controller of habitat-webhook may change only its own annotation and label, messageExpression: '''besides the keys in the Helm value controller.allowedMetadataKeys, '' + ''the controller of habitat-webhook may change the annotation habitat.sh/follow-status and the label '' + ''habitat.sh/followed of a workload, and not these: '' + (variables.foreignAnnotations + variables.foreignLabels).join('', '')'}
      - {expression: '!variables.release || variables.containers.map(c, c.name) == variables.oldContainers.map(c, c.name) && variables.changed.all(new, new.image == variables.changed[0].image && variables.oldContainers.exists(old, old.name == new.name && dyn(new).all(f, f == ''image'' || f in dyn(old) && dyn(new)[f] == dyn(old)[f]) && dyn(old).all(f, f in dyn(new)) && [old.image, new.image].all(i, i.matches(''^[^@]+:[A-Za-z0-9_][A-Za-z0-9_.-]*-[0-9]{14}$'')) && new.image.substring(0, new.image.lastIndexOf('':'')) == old.image.substring(0, old.image.lastIndexOf('':''))))', reason: Forbidden, message: 'the controller of habitat-webhook may change the tag <version>-<release> of one image to another release, and nothing else of containers'}
      - {expression: '!variables.checksum || [''habitat.sh/config-map'', ''habitat.sh/config-secret'', ''habitat.sh/files-secret''] .exists(k, k in variables.oldPodAnnotations)', reason: Forbidden, message: 'the controller of habitat-webhook may start a rollout only if the pod template has the annotation habitat.sh/config-map, habitat.sh/config-secret or habitat.sh/files-secret'}
      - {expression: '!variables.checksum || size(variables.foreignFields + variables.foreignMetadata) == 0 && size(variables.foreignLabels + variables.foreignAnnotations) == 0 && variables.labels[?''habitat.sh/followed''] == variables.oldLabels[?''habitat.sh/followed''] && variables.annotations[?''habitat.sh/follow-status''] == variables.oldAnnotations[?''habitat.sh/follow-status''] && variables.pod.spec == variables.oldPod.spec && dyn(variables.pod.metadata).all(f, f == ''annotations'' || f in dyn(variables.oldPod.metadata) && dyn(variables.pod.metadata)[f] == dyn(variables.oldPod.metadata)[f]) && dyn(variables.oldPod.metadata).all(f, f in dyn(variables.pod.metadata)) && variables.oldPodAnnotations.all(k, k in variables.podAnnotations) && variables.podAnnotations.all(k, k == ''checksum/habitat-config'' ? variables.podAnnotations[k].matches(''^[0-9a-f]{16}$'') : k in variables.oldPodAnnotations && variables.podAnnotations[k] == variables.oldPodAnnotations[k])', reason: Forbidden, message: 'the
          controller of habitat-webhook may set the annotation checksum/habitat-config of a pod template to 16 hexadecimal digits, and change nothing else with it'}
- op: add
  path: /ValidatingAdmissionPolicyBinding habitat-webhook-controller-workloads
  value:
    apiVersion: admissionregistration.k8s.io/v1
    kind: ValidatingAdmissionPolicyBinding
    metadata:
      name: habitat-webhook-controller-workloads
      labels: {app.kubernetes.io/component: controller, app.kubernetes.io/name: habitat-webhook, app.kubernetes.io/version: version-placeholder}
    spec:
      policyName: habitat-webhook-controller-workloads
      validationActions: [Deny, Audit]
