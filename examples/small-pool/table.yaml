# A table with 35 days of recovery and a trial restore every Sunday, and a key for its application.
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
  deletionProtectionEnabled: true
  pointInTimeRecovery: {recoveryPeriodInDays: 35}
---
apiVersion: stator.dev/v1alpha1
kind: Rehearsal
metadata:
  name: weekly
spec:
  tableName: Customers
  schedule: "0 5 * * SUN"
---
apiVersion: stator.dev/v1alpha1
kind: AccessPolicy
metadata:
  name: use-customers
spec:
  document:
    Version: 2012-10-17
    Statement:
      - Effect: Allow
        Action: [dynamodb:GetItem, dynamodb:Query, dynamodb:PutItem, dynamodb:UpdateItem, dynamodb:DeleteItem, dynamodb:BatchGetItem, dynamodb:BatchWriteItem]
        Resource: arn:aws:dynamodb:*:*:table/Customers
---
apiVersion: stator.dev/v1alpha1
kind: AccessUser
metadata:
  name: shop
spec:
  policies: [use-customers]
---
apiVersion: stator.dev/v1alpha1
kind: AccessKey
metadata:
  name: shop
spec:
  user: shop
  secretName: shop-key
