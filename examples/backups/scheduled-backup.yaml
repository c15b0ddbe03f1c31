# A backup now and one every night. The newest fourteen are kept.
apiVersion: stator.dev/v1alpha1
kind: ScheduledBackup
metadata:
  name: nightly
spec:
  tableName: Customers
  schedule: "0 3 * * *"
  timeZone: Europe/Berlin
  immediate: true
  history: 14
