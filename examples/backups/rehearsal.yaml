# A trial restore now and every Sunday. The Table needs pointInTimeRecovery.
apiVersion: stator.dev/v1alpha1
kind: Rehearsal
metadata:
  name: weekly
spec:
  tableName: Customers
  schedule: "0 5 * * SUN"
  immediate: true
