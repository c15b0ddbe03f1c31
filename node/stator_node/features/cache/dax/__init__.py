"""The server of DAX's protocol. Each request becomes one of DynamoDB's JSON API."""
