# The same file goes to all three clusters. The Table goes to the two that are not the witness.
apiVersion: stator.dev/v1alpha1
kind: GlobalTable
metadata:
  name: customers
spec:
  tableName: Customers
  consistency: Strong
  witness: {region: ap-south-1}
  regions:
    - {name: eu-west-1, endpoint: "stator.eu.example.com:8002"}
    - {name: us-east-1, endpoint: "stator.us.example.com:8002"}
    - {name: ap-south-1, endpoint: "stator.ap.example.com:8002"}
