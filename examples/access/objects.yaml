# A report reads the table Customers with a key. The shop's pods write it, and need no key.
apiVersion: stator.dev/v1alpha1
kind: AccessPolicy
metadata:
  name: read-customers
spec:
  document:
    Version: 2012-10-17
    Statement:
      - Effect: Allow
        Action: [dynamodb:GetItem, dynamodb:Query, dynamodb:Scan]
        Resource: arn:aws:dynamodb:*:*:table/Customers
---
apiVersion: stator.dev/v1alpha1
kind: AccessPolicy
metadata:
  name: write-customers
spec:
  document: |
    {
      "Version": "2012-10-17",
      "Statement": [{
        "Effect": "Allow",
        "Action": ["dynamodb:PutItem", "dynamodb:UpdateItem", "dynamodb:DeleteItem"],
        "Resource": "arn:aws:dynamodb:*:*:table/Customers"
      }]
    }
---
apiVersion: stator.dev/v1alpha1
kind: AccessGroup
metadata:
  name: readers
spec:
  policies: [read-customers]
---
apiVersion: stator.dev/v1alpha1
kind: AccessUser
metadata:
  name: report
spec:
  groups: [readers]
---
apiVersion: stator.dev/v1alpha1
kind: AccessKey
metadata:
  name: report
spec:
  user: report
  secretName: report-key
---
apiVersion: stator.dev/v1alpha1
kind: AccessRole
metadata:
  name: shop
spec:
  serviceAccounts: [shop]
  policies: [read-customers, write-customers]
