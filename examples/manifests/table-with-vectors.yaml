# A table whose items are found by their vectors, within one shop.
apiVersion: stator.dev/v1alpha1
kind: Table
metadata:
  name: products
spec:
  tableName: Products
  pool: default
  # The vector's attribute needs no definition. Those of the searchSchema do.
  attributeDefinitions:
    - {attributeName: id, attributeType: S}
    - {attributeName: shop, attributeType: S}
  keySchema:
    - {attributeName: id, keyType: HASH}
  vectorIndexes:
    - indexName: similar
      vectorAttribute: {attributeName: embedding}
      dimensions: 3
      distanceFunction: COSINE
      searchSchema:
        - {attributeName: shop, searchSchemaElementType: HASH}
      projection: {projectionType: ALL}
  deletionPolicy: Delete
