# Runs handler.py from the ConfigMap order-handler, with the Secret of that name.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: order-handler
spec:
  selector:
    matchLabels: {app: order-handler}
  template:
    metadata:
      labels: {app: order-handler}
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 1  # A call that is cut off is made again.
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532  # Leave it out on OpenShift, which assigns the user.
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: handler
          image: python:3.14-slim
          command: [python3, /code/handler.py]
          env:
            - name: AUTHORIZATION
              valueFrom:
                secretKeyRef: {name: order-handler, key: authorization}
          resources:
            requests: {cpu: 10m, memory: 32Mi}
          readinessProbe:
            tcpSocket: {port: 8080}
            periodSeconds: 2
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: code, mountPath: /code}
      volumes:
        - name: code
          configMap: {name: order-handler}
---
apiVersion: v1
kind: Service
metadata:
  name: order-handler
spec:
  selector: {app: order-handler}
  ports:
    - {port: 80, targetPort: 8080}
