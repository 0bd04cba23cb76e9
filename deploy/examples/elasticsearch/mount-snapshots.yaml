# A patch of the StatefulSet, which mounts snapshots.yaml. See docs/operate-clusters.md.
spec:
  template:
    spec:
      securityContext: {fsGroup: 42, fsGroupChangePolicy: OnRootMismatch}
      containers:
        - name: elasticsearch
          env: [{name: SNAPSHOT_DIRECTORY, value: /snapshots}]
          volumeMounts: [{name: snapshots, mountPath: /snapshots}]
      volumes:
        - {name: snapshots, persistentVolumeClaim: {claimName: elasticsearch-snapshots}}
