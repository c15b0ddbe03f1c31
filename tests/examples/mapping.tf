variable "batch_size" {
  default = 10
}

resource "aws_lambda_event_source_mapping" "mail" {
  event_source_arn        = aws_dynamodb_table.orders.stream_arn
  function_name           = "mail"
  starting_position       = "LATEST"
  batch_size              = var.batch_size
  maximum_retry_attempts  = 3
  function_response_types = ["ReportBatchItemFailures"]
  tags                    = { batch = var.batch_size }

  filter_criteria {
    filter {
      pattern = jsonencode({ eventName = ["INSERT"] })
    }
  }
}
