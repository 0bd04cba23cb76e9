{{- include "habitat-webhook.completeValues" . }}
{{- $name := include "habitat-webhook.fullname" . }}
{{- $scope := dict "root" . "component" "controller" }}
{{- $account := include "habitat-webhook.controllerAccount" . }}
{{- $user := printf "system:serviceaccount:%s:%s" .Release.Namespace $account }}
{{- $managed := eq .Values.certificates.mode "managed" }}
{{- $other := printf "variables.master || variables.copies || %srequest.operation != 'CREATE'" (ternary "variables.certificate || " "" $managed) }}
# These policies limit what the controller can do with its RBAC permissions. RBAC cannot restrict fields or name patterns, so
# with permission to patch pods, a stolen token could change the image of any pod of the cluster. The policies run inside
# the API server and apply only to requests of the controller's ServiceAccount.
#
#   pods       change its own annotations and labels of injected pods, to values that are safe for a Supervisor. No other
#              change, no create or delete, and no subresource
#   services   create, change and delete headless Services named habitat-ring-* with our label
#   secrets    create ring keys named habitat-ring-*-key, gateway tokens named habitat-ring-*-gateway-token and, in its own
#              namespace, the master key from which they are derived. Never change one, and delete only keys and tokens,
#              except those of the ring default. Write habitat-ring-key-copies{{ if $managed }}. Also write the CA and the
#              webhook's certificate in its own namespace, unless another program created them
#   webhooks   change caBundle of configurations with our label, and nothing else{{ end }}
#
# confinement-events.yaml limits Events.
#
# They need Kubernetes 1.30 or newer (admissionregistration.k8s.io/v1). failurePolicy Fail cannot affect other clients,
# because matchConditions are evaluated first. A denied request gets the code 403 and the name of the policy.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}-controller-pods
  {{- include "habitat-webhook.metadata" $scope | nindent 2 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    # Also covers other API versions of the resource. The fields below are the API server's defaults, written out so that a
    # diff with the cluster is empty.
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: ["*"]
        scope: "*"
        # `bindings` is the legacy form of pods/binding. pods/* also covers future subresources.
        resources: [pods, pods/*, bindings]
  matchConditions:
    - name: controller
      expression: >-
        has(request.userInfo.username) &&
        request.userInfo.username == '{{ $user }}'
  # Evaluated lazily. Each access is guarded, because annotations and labels can be absent and `oldObject` is null for a
  # create. dyn() lets a comprehension run over fields of any type, so that fields of later Kubernetes versions are covered.
  variables:
    - name: target
      expression: >-
        request.resource.resource +
        (has(request.subResource) && request.subResource != '' ? '/' + request.subResource : '')
    - name: update
      expression: request.operation == 'UPDATE' && variables.target == 'pods'
    - name: annotations
      expression: "has(object.metadata.annotations) ? object.metadata.annotations : {}"
    - name: oldAnnotations
      expression: "has(oldObject.metadata.annotations) ? oldObject.metadata.annotations : {}"
    - name: labels
      expression: "has(object.metadata.labels) ? object.metadata.labels : {}"
    - name: oldLabels
      expression: "has(oldObject.metadata.labels) ? oldObject.metadata.labels : {}"
    # Names of fields that the request changes but must not.
    - name: foreignAnnotations
      expression: >-
        (variables.annotations.filter(k, !(k in variables.oldAnnotations) ||
        variables.annotations[k] != variables.oldAnnotations[k]) +
        variables.oldAnnotations.filter(k, !(k in variables.annotations)))
        .filter(k, !(k in ['habitat.sh/peers', 'habitat.sh/awaited-members', 'habitat.sh/config-generation',
        'habitat.sh/switchover', 'habitat.sh/switchover-refused', 'controller.kubernetes.io/pod-deletion-cost'])){{ include "habitat-webhook.withoutAllowedKeys" . }}
    - name: foreignLabels
      expression: >-
        (variables.labels.filter(k, !(k in variables.oldLabels) || variables.labels[k] != variables.oldLabels[k]) +
        variables.oldLabels.filter(k, !(k in variables.labels)))
        .filter(k, !(k in ['habitat.sh/leader', 'habitat.sh/follower'])){{ include "habitat-webhook.withoutAllowedKeys" . }}
    - name: foreignFields
      expression: >-
        (dyn(object).filter(f, !(f in dyn(oldObject)) || dyn(object)[f] != dyn(oldObject)[f]) +
        dyn(oldObject).filter(f, !(f in dyn(object))))
        .filter(f, f != 'metadata')
    # The API server maintains managedFields, resourceVersion and generation.
    - name: foreignMetadata
      expression: >-
        (dyn(object.metadata).filter(f, !(f in dyn(oldObject.metadata)) ||
        dyn(object.metadata)[f] != dyn(oldObject.metadata)[f]) +
        dyn(oldObject.metadata).filter(f, !(f in dyn(object.metadata))))
        .filter(f, !(f in ['annotations', 'labels', 'managedFields', 'resourceVersion', 'generation']))
    - name: peers
      expression: "'habitat.sh/peers' in variables.annotations ? variables.annotations['habitat.sh/peers'] : ''"
    - name: oldPeers
      expression: "'habitat.sh/peers' in variables.oldAnnotations ? variables.oldAnnotations['habitat.sh/peers'] : ''"
    - name: awaited
      expression: >-
        'habitat.sh/awaited-members' in variables.annotations ? variables.annotations['habitat.sh/awaited-members'] : ''
    - name: oldAwaited
      expression: >-
        'habitat.sh/awaited-members' in variables.oldAnnotations ?
        variables.oldAnnotations['habitat.sh/awaited-members'] : ''
    - name: generation
      expression: >-
        'habitat.sh/config-generation' in variables.annotations ?
        variables.annotations['habitat.sh/config-generation'] : ''
    - name: oldGeneration
      expression: >-
        'habitat.sh/config-generation' in variables.oldAnnotations ?
        variables.oldAnnotations['habitat.sh/config-generation'] : ''
    - name: cost
      expression: >-
        'controller.kubernetes.io/pod-deletion-cost' in variables.annotations ?
        variables.annotations['controller.kubernetes.io/pod-deletion-cost'] : ''
    - name: oldCost
      expression: >-
        'controller.kubernetes.io/pod-deletion-cost' in variables.oldAnnotations ?
        variables.oldAnnotations['controller.kubernetes.io/pod-deletion-cost'] : ''
  # The first failure is reported. All messageExpressions are evaluated each time, so they are short. Messages contain no
  # values, because a value could contain a line break, which is not allowed.
  validations:
    - expression: variables.update
      reason: Forbidden
      message: the controller of habitat-webhook may only update pods
      messageExpression: >-
        'the controller of habitat-webhook may only update pods; this is ' +
        request.operation + ' ' + variables.target
    - expression: "!variables.update || 'habitat.sh/injected' in variables.oldAnnotations"
      reason: Forbidden
      message: >-
        the controller of habitat-webhook may change only injected pods; this one lacks the annotation
        habitat.sh/injected
    - expression: "!variables.update || size(variables.foreignFields) == 0"
      reason: Forbidden
      message: the controller of habitat-webhook may change only its own annotations and labels
      messageExpression: >-
        'the controller of habitat-webhook may not change these fields of a pod: ' + variables.foreignFields.join(', ')
    - expression: "!variables.update || size(variables.foreignMetadata) == 0"
      reason: Forbidden
      message: the controller of habitat-webhook may change only its own annotations and labels
      messageExpression: >-
        'the controller of habitat-webhook may not change these fields of a pod\'s metadata: ' +
        variables.foreignMetadata.join(', ')
    - expression: "!variables.update || size(variables.foreignAnnotations) == 0"
      reason: Forbidden
      message: the controller of habitat-webhook may change only its own annotations
      messageExpression: >-
        'besides the keys in the Helm value controller.allowedMetadataKeys, ' +
        'the controller of habitat-webhook may change the annotations habitat.sh/peers, habitat.sh/config-generation, ' +
        'habitat.sh/awaited-members, ' +
        'habitat.sh/switchover, habitat.sh/switchover-refused and controller.kubernetes.io/pod-deletion-cost of a pod, ' +
        'and not these: ' +
        variables.foreignAnnotations.join(', ')
    - expression: "!variables.update || size(variables.foreignLabels) == 0"
      reason: Forbidden
      message: the controller of habitat-webhook may change only its own labels
      messageExpression: >-
        'besides the keys in the Helm value controller.allowedMetadataKeys, ' +
        'the controller of habitat-webhook may change the labels habitat.sh/leader and habitat.sh/follower of a pod, ' +
        'and not these: ' + variables.foreignLabels.join(', ')
    # A Supervisor exits when it reads any other line (blank, comment, name, bad port), hangs on [IPv6]:port, and stays
    # alone with a loopback address. 1024 characters are enough for 46 addresses with ports.
    - expression: >-
        !variables.update || variables.peers == variables.oldPeers || variables.peers == '' ||
        size(variables.peers) <= 1024 && variables.peers.split('\n').all(line,
        line.matches('^(0|[1-9][0-9]{0,2})([.](0|[1-9][0-9]{0,2})){3}(:[1-9][0-9]{0,4})?$') &&
        line.split(':')[0].split('.').all(number, int(number) <= 255) &&
        !(int(line.split('.')[0]) in [0, 127]) && int(line.split('.')[0]) < 224 &&
        (!line.contains(':') || int(line.split(':')[1]) <= 65535))
      reason: Forbidden
      message: >-
        the controller of habitat-webhook may set habitat.sh/peers only to lines of one IPv4 address each,
        0.x, 127.x and multicast excepted, with or without a port; no blank line, no name, no comment, no line break at
        the end, 1024 characters in all
    - expression: >-
        !variables.update || variables.awaited == variables.oldAwaited ||
        size(variables.awaited) <= 1024 && variables.awaited.matches('^(none|[0-9. ]*)$')
      reason: Forbidden
      message: the controller of habitat-webhook may set habitat.sh/awaited-members only to IPv4 addresses, or to none
    - expression: >-
        !variables.update || variables.generation == variables.oldGeneration ||
        variables.generation.matches('^[a-z0-9]{0,64}$')
      reason: Forbidden
      message: >-
        the controller of habitat-webhook may set habitat.sh/config-generation only to at most 64 characters of a-z
        and 0-9
    {{- if ne .Values.rings.gossip "managed" }}
    # It chooses no leaders, and only removes the labels of an earlier controller.
    - expression: >-
        !variables.update || ['habitat.sh/leader', 'habitat.sh/follower'].all(k, !(k in variables.labels) ||
        k in variables.oldLabels && variables.labels[k] == variables.oldLabels[k])
      reason: Forbidden
      message: with rings.gossip=none, the controller of habitat-webhook may only remove the labels of leaders and followers
    {{- end }}
    # Only users request a switchover. The controller removes the request, and writes a code if it refuses it.
    - expression: >-
        !variables.update || ['habitat.sh/switchover', 'habitat.sh/switchover-refused'].all(k,
        !(k in variables.annotations) ||
        k in variables.oldAnnotations && variables.annotations[k] == variables.oldAnnotations[k] ||
        k == 'habitat.sh/switchover-refused' && variables.annotations[k].matches('^[A-Za-z]{1,32}$'))
      reason: Forbidden
      message: >-
        the controller of habitat-webhook may only remove habitat.sh/switchover, and write up to 32 letters into
        habitat.sh/switchover-refused
    # Only its own value, on a pod that has none. Other values would let it choose which pods a scale-down deletes.
    - expression: >-
        !variables.update || variables.cost == variables.oldCost ||
        [variables.oldCost, variables.cost] in [['', '1000'], ['1000', '']]
      reason: Forbidden
      message: >-
        the controller of habitat-webhook may add the annotation controller.kubernetes.io/pod-deletion-cost with the value
        1000, and remove it again
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name }}-controller-pods
  {{- include "habitat-webhook.metadata" $scope | nindent 2 }}
spec:
  policyName: {{ $name }}-controller-pods
  validationActions: [Deny, Audit]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}-controller-services
  {{- include "habitat-webhook.metadata" $scope | nindent 2 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: ["*"]
        scope: "*"
        resources: [services, services/*]
  matchConditions:
    - name: controller
      expression: >-
        has(request.userInfo.username) &&
        request.userInfo.username == '{{ $user }}'
  variables:
    - name: target
      expression: >-
        request.resource.resource +
        (has(request.subResource) && request.subResource != '' ? '/' + request.subResource : '')
    - name: writes
      expression: variables.target == 'services' && request.operation in ['CREATE', 'UPDATE']
    - name: replaces
      expression: variables.target == 'services' && request.operation in ['UPDATE', 'DELETE']
  validations:
    - expression: variables.target == 'services'
      reason: Forbidden
      message: the controller of habitat-webhook may not use a subresource of a Service
      messageExpression: >-
        'the controller of habitat-webhook may create, update and delete Services of rings; this is ' +
        request.operation + ' ' + variables.target
    # First, so that the message for another program's Service is not about its name.
    - expression: >-
        !variables.replaces || oldObject.metadata.name.startsWith('habitat-ring-') && has(oldObject.metadata.labels) &&
        'app.kubernetes.io/managed-by' in oldObject.metadata.labels &&
        oldObject.metadata.labels['app.kubernetes.io/managed-by'] == 'habitat-webhook'
      reason: Forbidden
      message: >-
        the controller of habitat-webhook may change and delete only Services of rings: named habitat-ring-* and
        labeled app.kubernetes.io/managed-by=habitat-webhook already
    - expression: >-
        !variables.writes || object.metadata.name.startsWith('habitat-ring-') && has(object.metadata.labels) &&
        'app.kubernetes.io/managed-by' in object.metadata.labels &&
        object.metadata.labels['app.kubernetes.io/managed-by'] == 'habitat-webhook'
      reason: Forbidden
      message: >-
        the controller of habitat-webhook may write only Services of rings: named habitat-ring-* and labeled
        app.kubernetes.io/managed-by=habitat-webhook
    # Otherwise the controller could expose any pod by a node port, a load balancer or an external address.
    - expression: >-
        !variables.writes || has(object.spec.clusterIP) && object.spec.clusterIP == 'None' &&
        !has(object.spec.externalIPs)
      reason: Forbidden
      message: "the controller of habitat-webhook may write only headless Services: clusterIP None, no externalIPs"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name }}-controller-services
  {{- include "habitat-webhook.metadata" $scope | nindent 2 }}
spec:
  policyName: {{ $name }}-controller-services
  validationActions: [Deny, Audit]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}-controller-secrets
  {{- include "habitat-webhook.metadata" $scope | nindent 2 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: ["*"]
        scope: "*"
        resources: [secrets]
  matchConditions:
    - name: controller
      expression: >-
        has(request.userInfo.username) &&
        request.userInfo.username == '{{ $user }}'
  variables:
    - name: labels
      expression: >-
        request.operation == 'CREATE' && has(object.metadata.labels) ? object.metadata.labels :
        request.operation != 'CREATE' && has(oldObject.metadata.labels) ? oldObject.metadata.labels : {}
    - name: managed
      expression: >-
        'app.kubernetes.io/managed-by' in variables.labels &&
        variables.labels['app.kubernetes.io/managed-by'] == 'habitat-webhook'
    - name: copies
      expression: >-
        variables.managed && (request.operation == 'DELETE' ? oldObject.metadata.name == 'habitat-ring-key-copies' :
        object.metadata.name == 'habitat-ring-key-copies' && object.type == 'Opaque')
    # A name with a dot belongs to a shared ring.
    - name: removable
      expression: >-
        variables.managed && request.operation == 'DELETE' &&
        oldObject.metadata.name.matches('^habitat-ring-[^.]+-(key|gateway-token)$') &&
        !oldObject.metadata.name.matches('^habitat-ring-default-(key|gateway-token)$')
    # In the controller's own namespace, except Secrets that another program created there.
    - name: own
      expression: >-
        request.userInfo.username == 'system:serviceaccount:' + request.namespace + ':{{ $account }}' &&
        variables.managed && request.operation != 'DELETE'
    # The master key, from which all ring keys are derived.
    - name: master
      expression: >-
        variables.own && request.operation == 'CREATE' && object.metadata.name == 'habitat-webhook-ring-keys' &&
        object.type == 'Opaque' && has(object.immutable) && object.immutable
    {{- if $managed }}
    # The CA and the webhook's certificate.
    - name: certificate
      expression: >-
        variables.own && (object.metadata.name == 'habitat-webhook-ca' && object.type == 'Opaque' ||
        object.metadata.name == 'habitat-webhook-tls' && object.type == 'kubernetes.io/tls')
    {{- end }}
  validations:
    # Replacing a ring's key would split the ring, because old and new pods could no longer communicate.
    - expression: >-
        request.operation == 'CREATE' || variables.removable || variables.copies{{ if $managed }} || variables.certificate{{ end }}
      reason: Forbidden
      message: the controller of habitat-webhook may create Secrets, delete those of rings, and change none
      messageExpression: >-
        'the controller of habitat-webhook may create Secrets, delete those of rings, and change none; this is ' +
        request.operation
    - expression: >-
        {{ $other }} ||
        object.metadata.name.matches('^habitat-ring-.+-(key|gateway-token)$') && has(object.metadata.labels) &&
        'app.kubernetes.io/managed-by' in object.metadata.labels &&
        object.metadata.labels['app.kubernetes.io/managed-by'] == 'habitat-webhook'
      reason: Forbidden
      message: >-
        the controller of habitat-webhook may create only Secrets of ring keys and gateway tokens: named
        habitat-ring-*-key or habitat-ring-*-gateway-token, and labeled app.kubernetes.io/managed-by=habitat-webhook
    - expression: "{{ $other }} || has(object.immutable) && object.immutable"
      reason: Forbidden
      message: "the controller of habitat-webhook may create only immutable Secrets: immutable must be true"
    # Kubernetes writes the token of any named ServiceAccount into a Secret of type kubernetes.io/service-account-token.
    - expression: >-
        {{ $other }} ||
        object.type == 'Opaque' && has(object.data) && size(object.data) == 1 &&
        (object.metadata.name.endsWith('-key') ? 'ring-key' in object.data :
        'token' in object.data && size(object.data['token']) > 0)
      reason: Forbidden
      message: >-
        the controller of habitat-webhook may create only Secrets of type Opaque whose only key is ring-key or, for a
        gateway token, a token that is not empty
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name }}-controller-secrets
  {{- include "habitat-webhook.metadata" $scope | nindent 2 }}
spec:
  policyName: {{ $name }}-controller-secrets
  validationActions: [Deny, Audit]
{{- if $managed }}
---
# Permission to change webhook configurations is enough to send all pods of the cluster to another server.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}-controller-webhooks
  {{- include "habitat-webhook.metadata" $scope | nindent 2 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - apiGroups: [admissionregistration.k8s.io]
        apiVersions: [v1]
        operations: ["*"]
        scope: "*"
        resources: [mutatingwebhookconfigurations, validatingwebhookconfigurations]
  matchConditions:
    - name: controller
      expression: >-
        has(request.userInfo.username) &&
        request.userInfo.username == '{{ $user }}'
  variables:
    - name: foreignMetadata
      expression: >-
        (dyn(object.metadata).filter(f, !(f in dyn(oldObject.metadata)) ||
        dyn(object.metadata)[f] != dyn(oldObject.metadata)[f]) +
        dyn(oldObject.metadata).filter(f, !(f in dyn(object.metadata))))
        .filter(f, !(f in ['managedFields', 'resourceVersion', 'generation']))
  validations:
    - expression: request.operation == 'UPDATE'
      reason: Forbidden
      message: the controller of habitat-webhook may only update webhook configurations
    - expression: >-
        request.operation != 'UPDATE' || has(oldObject.metadata.labels) &&
        'habitat.sh/ca-bundle' in oldObject.metadata.labels &&
        oldObject.metadata.labels['habitat.sh/ca-bundle'] == 'managed'
      reason: Forbidden
      message: >-
        the controller of habitat-webhook may change only webhook configurations that are labeled
        habitat.sh/ca-bundle=managed already
    # Names of webhooks are unique in a configuration, so the same number and only known names mean the same webhooks.
    - expression: >-
        request.operation != 'UPDATE' || size(variables.foreignMetadata) == 0 &&
        has(object.webhooks) == has(oldObject.webhooks) && (!has(object.webhooks) ||
        size(object.webhooks) == size(oldObject.webhooks) && object.webhooks.all(new,
        oldObject.webhooks.exists(old, old.name == new.name &&
        dyn(new).all(f, f == 'clientConfig' || f in dyn(old) && dyn(new)[f] == dyn(old)[f]) &&
        dyn(old).all(f, f in dyn(new)) &&
        dyn(new.clientConfig).all(f, f == 'caBundle' ||
        f in dyn(old.clientConfig) && dyn(new.clientConfig)[f] == dyn(old.clientConfig)[f]) &&
        dyn(old.clientConfig).all(f, f == 'caBundle' || f in dyn(new.clientConfig)))))
      reason: Forbidden
      message: the controller of habitat-webhook may change only the caBundle in a webhook configuration
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name }}-controller-webhooks
  {{- include "habitat-webhook.metadata" $scope | nindent 2 }}
spec:
  policyName: {{ $name }}-controller-webhooks
  validationActions: [Deny, Audit]
{{- end }}
