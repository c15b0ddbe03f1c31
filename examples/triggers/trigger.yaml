# New orders call the handler. One that fails three times becomes a dead letter, and the rest go on.
apiVersion: stator.dev/v1alpha1
kind: Trigger
metadata:
  name: new-orders
spec:
  tableName: Orders
  service: {name: order-handler, port: 80}
  header:
    secretKeyRef: {name: order-handler, key: authorization}
  filters:
    - pattern: '{"eventName": ["INSERT"]}'
  maximumRetryAttempts: 2
  bisectBatchOnFunctionError: true
