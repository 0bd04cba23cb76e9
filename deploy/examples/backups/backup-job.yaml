# A nightly backup. See docs/backups.md. Its commands replace the two placeholders for the name and the image. For a
# service without a leader, remove `-leader`. If its password is in another Secret, name that Secret.
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: NAME-backups}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 20Gi}}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: NAME-backup, labels: {app: NAME}}
spec:
  schedule: "0 3 * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      activeDeadlineSeconds: 7200
      template:
        spec:
          restartPolicy: Never
          securityContext: {runAsNonRoot: true, runAsUser: 42, runAsGroup: 42, fsGroup: 42, seccompProfile: {type: RuntimeDefault}}
          containers:
            - name: backup
              image: IMAGE
              command:
                - /bin/sh
                - -ec
                - |
                  rm -f incomplete
                  FILE=incomplete sh -ec "$COMMAND"
                  test -s incomplete
                  sync
                  mv incomplete "backup-$(date +%Y%m%d-%H%M%S)"
                  ls -r backup-* | tail -n +15 | xargs rm -f
                  ls -l backup-*
              env:
                - {name: HOST, value: NAME-leader}
                - {name: PASSWORD, valueFrom: {secretKeyRef: {name: NAME-passwords, key: password, optional: true}}}
              workingDir: /data
              volumeMounts: [{name: backups, mountPath: /data}]
              securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
          volumes: [{name: backups, persistentVolumeClaim: {claimName: NAME-backups}}]
