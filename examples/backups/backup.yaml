# One backup, now. The table's pool needs spec.archive.
apiVersion: stator.dev/v1alpha1
kind: Backup
metadata:
  name: before-migration
spec:
  tableName: Customers
