# A plain table. Its members are those of CreateTable, with a small first letter.
apiVersion: stator.dev/v1alpha1
kind: Table
metadata:
  name: customers
spec:
  tableName: Customers
  pool: default
  attributeDefinitions:
    - {attributeName: customerId, attributeType: S}
  keySchema:
    - {attributeName: customerId, keyType: HASH}
