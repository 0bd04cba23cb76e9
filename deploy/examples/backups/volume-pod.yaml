# A helper pod that reaches the files on a claim. See docs/backups.md. Its commands replace the two words in capital
# letters. 42 is the UID and GID of a service in a Habitat image. If your pods have another user or group, write those
# numbers. If the service's log says `Starting service as user=root`, remove both security contexts. Do that also if a
# step fails with `Permission denied`: delete the pod, and mount the claim again. If your pods need pull secrets or
# tolerations, add them, too.
apiVersion: v1
kind: Pod
metadata: {name: CLAIM}
spec:
  terminationGracePeriodSeconds: 1
  securityContext:
    runAsNonRoot: true
    runAsUser: 42
    runAsGroup: 42
    fsGroup: 42
    fsGroupChangePolicy: OnRootMismatch
    seccompProfile: {type: RuntimeDefault}
  containers:
    - name: files
      image: IMAGE
      command: [/bin/sleep, "86400"]
      workingDir: /data
      volumeMounts: [{name: data, mountPath: /data}]
      securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
  volumes: [{name: data, persistentVolumeClaim: {claimName: CLAIM}}]
