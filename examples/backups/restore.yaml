# A new table from the Backup of backup.yaml.
apiVersion: stator.dev/v1alpha1
kind: Restore
metadata:
  name: undo-migration
spec:
  source:
    backup: before-migration
  tableName: CustomersRestored
  pool: default
