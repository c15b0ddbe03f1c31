resource "aws_dynamodb_table" "orders" {
  name             = "Orders"
  hash_key         = "customer"
  range_key        = "order"
  read_capacity    = 5
  write_capacity   = 5
  stream_enabled   = true
  stream_view_type = "NEW_AND_OLD_IMAGES"

  dynamic "attribute" {
    for_each = { customer = "S", order = "S", status = "S", total = "N" }
    content {
      name = attribute.key
      type = attribute.value
    }
  }

  local_secondary_index {
    name            = "by-total"
    range_key       = "total"
    projection_type = "KEYS_ONLY"
  }

  global_secondary_index {
    name            = "by-status"
    projection_type = "ALL"
    read_capacity   = 5
    write_capacity  = 5

    key_schema {
      attribute_name = "status"
      key_type       = "HASH"
    }
  }

  ttl {
    enabled        = true
    attribute_name = "expires"
  }

  point_in_time_recovery {
    enabled = true
  }

  server_side_encryption {
    enabled = true
  }

  # Auto scaling owns the units, and the resource below the replica.
  lifecycle {
    ignore_changes = [read_capacity, write_capacity, replica]
  }
}

resource "aws_appautoscaling_target" "writes" {
  for_each = { table = "", index = "/index/by-status" }

  service_namespace  = "dynamodb"
  resource_id        = "table/${aws_dynamodb_table.orders.name}${each.value}"
  scalable_dimension = "dynamodb:${each.key}:WriteCapacityUnits"
  min_capacity       = 5
  max_capacity       = 100
}

resource "aws_appautoscaling_policy" "writes" {
  for_each = aws_appautoscaling_target.writes

  name               = "writes-at-70-percent"
  policy_type        = "TargetTrackingScaling"
  service_namespace  = each.value.service_namespace
  resource_id        = each.value.resource_id
  scalable_dimension = each.value.scalable_dimension

  target_tracking_scaling_policy_configuration {
    target_value = 70

    predefined_metric_specification {
      predefined_metric_type = "DynamoDBWriteCapacityUtilization"
    }
  }
}

resource "aws_dynamodb_table_replica" "us" {
  region           = "us-east-1"
  global_table_arn = aws_dynamodb_table.orders.arn

  depends_on = [aws_appautoscaling_policy.writes]
}

resource "aws_iam_policy" "read_orders" {
  name = "read-orders"
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [{
      Effect   = "Allow"
      Action   = ["dynamodb:GetItem", "dynamodb:Query"]
      Resource = [aws_dynamodb_table.orders.arn, "${aws_dynamodb_table.orders.arn}/index/*"]
    }]
  })
}

resource "aws_iam_user" "reports" {
  name = "reports"
}

resource "aws_iam_user_policy_attachment" "reports" {
  user       = aws_iam_user.reports.name
  policy_arn = aws_iam_policy.read_orders.arn
}
