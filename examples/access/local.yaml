# For `make run ACCESS=examples/access/local.yaml`. These secrets are public: choose your own.
policies:
  read-customers:
    Version: 2012-10-17
    Statement:
      - Effect: Allow
        Action: [dynamodb:GetItem, dynamodb:Query, dynamodb:Scan]
        Resource: arn:aws:dynamodb:*:*:table/Customers
users:
  admin:
    policies: [AdministratorAccess]
    keys:
      - id: AKIAADMIN000EXAMPLE
        secret: admin-secret
  report:
    policies: [read-customers]
    keys:
      - id: AKIAREPORT00EXAMPLE
        secret: report-secret
        expiresAt: 2040-01-01T00:00:00Z
