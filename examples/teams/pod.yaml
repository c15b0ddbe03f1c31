# A pod of a team. Its AWS SDK finds the pool and the team's key in the environment.
apiVersion: v1
kind: Pod
metadata:
  name: app
spec:
  restartPolicy: Never
  securityContext:
    runAsNonRoot: true
    runAsUser: 65532  # Leave it out on OpenShift, which assigns the user.
    seccompProfile: {type: RuntimeDefault}
  containers:
    - name: app
      image: amazon/aws-cli
      args: [dynamodb, scan, --table-name, shop.Orders]
      resources:
        requests: {cpu: 10m, memory: 64Mi}
      securityContext:
        allowPrivilegeEscalation: false
        capabilities: {drop: [ALL]}
      envFrom:
        - secretRef: {name: default.stator-system}
      # The rest is needed only if the gateways serve TLS with a private certificate authority.
      env:
        - {name: AWS_CA_BUNDLE, value: /etc/stator/ca.crt}
      volumeMounts:
        - {name: authority, mountPath: /etc/stator, readOnly: true}
  volumes:
    - name: authority
      secret:
        secretName: default.stator-system
        items: [{key: ca.crt, path: ca.crt}]
