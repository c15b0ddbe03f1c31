# `--parameter stage=prod` does what `serverless deploy --stage prod` does.
service: notes
provider:
  name: aws
  runtime: nodejs22.x
  stage: ${opt:stage, 'dev'}
custom:
  table: ${env:NOTES_TABLE, '${self:service}-${sls:stage}'}
functions:
  index:
    handler: index.handler
    events:
      - stream:
          type: dynamodb
          arn: !GetAtt Notes.StreamArn
resources:
  - ${file(tables.yml)}
