# The same file goes to every cluster, beside the Table. Each pool needs spec.region.
apiVersion: stator.dev/v1alpha1
kind: GlobalTable
metadata:
  name: customers
spec:
  tableName: Customers
  regions:
    - {name: eu-west-1, endpoint: "stator.eu.example.com:8002"}
    - {name: us-east-1, endpoint: "stator.us.example.com:8002"}
