# An S3 server for `make kind ARCHIVE=1`, with the bucket `archive`. It has one copy of each object,
# in the cluster that it backs up, so it is only good for trying backups.
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: object-store}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 1Gi}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: object-store}
spec:
  strategy: {type: Recreate}
  selector: {matchLabels: {app: object-store}}
  template:
    metadata: {labels: {app: object-store}}
    spec:
      enableServiceLinks: false
      containers:
        - name: seaweedfs
          image: chrislusf/seaweedfs:4.18
          command: [weed, server, -s3, -dir=/data]
          # Only S3 asks for a key, so the other servers listen on loopback.
          args:
            - -ip=127.0.0.1
            - -ip.bind=127.0.0.1
            - -s3.ip.bind=0.0.0.0
            - -s3.port.iceberg=0
            - -master.peers=none
            - -master.volumeSizeLimitMB=256
            - -volume.max=200
          envFrom: [{secretRef: {name: store-credentials}}]
          volumeMounts: [{name: data, mountPath: /data}]
          # Makes the bucket, and succeeds once it is there.
          startupProbe:
            exec:
              command:
                - sh
                - -c
                - |
                  has() { echo s3.bucket.list | weed shell | grep -qw archive; }
                  has || { echo s3.bucket.create -name archive | weed shell; has; }
            periodSeconds: 3
            timeoutSeconds: 30
            failureThreshold: 40
          readinessProbe: {tcpSocket: {port: 8333}, periodSeconds: 3}
      volumes: [{name: data, persistentVolumeClaim: {claimName: object-store}}]
---
apiVersion: v1
kind: Service
metadata: {name: object-store}
spec:
  selector: {app: object-store}
  ports: [{port: 8333}]
