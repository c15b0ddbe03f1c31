# A table with a local and a global index, a stream, and a time to live.
apiVersion: stator.dev/v1alpha1
kind: Table
metadata:
  name: orders
spec:
  tableName: Orders
  pool: default
  attributeDefinitions:
    - {attributeName: customerId, attributeType: S}
    - {attributeName: orderId, attributeType: S}
    - {attributeName: productId, attributeType: S}
    # YAML reads a bare N as "no".
    - {attributeName: placedAt, attributeType: "N"}
  keySchema:
    - {attributeName: customerId, keyType: HASH}
    - {attributeName: orderId, keyType: RANGE}
  localSecondaryIndexes:
    - indexName: ByDate
      keySchema:
        - {attributeName: customerId, keyType: HASH}
        - {attributeName: placedAt, keyType: RANGE}
      projection: {projectionType: KEYS_ONLY}
  globalSecondaryIndexes:
    - indexName: ByProduct
      keySchema:
        - {attributeName: productId, keyType: HASH}
        - {attributeName: placedAt, keyType: RANGE}
      projection: {projectionType: ALL}
  streamSpecification:
    streamEnabled: true
    streamViewType: NEW_AND_OLD_IMAGES
  timeToLive:
    # An item is deleted after the time in this attribute, in seconds since 1970.
    attributeName: expiresAt
  # `kubectl delete` deletes the items too. The default, Retain, keeps them.
  deletionPolicy: Delete
