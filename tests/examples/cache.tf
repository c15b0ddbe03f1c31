resource "aws_dax_subnet_group" "near" {
  name       = "near"
  subnet_ids = ["subnet-1", "subnet-2"]
}

resource "aws_dax_parameter_group" "fast" {
  name = "fast"

  parameters {
    name  = "query-ttl-millis"
    value = "1000"
  }

  parameters {
    name  = "record-ttl-millis"
    value = "60000"
  }
}

resource "aws_dax_cluster" "shop" {
  cluster_name         = "shop"
  description          = "of the orders"
  iam_role_arn         = "arn:aws:iam::111122223333:role/dax"
  node_type            = "dax.r5.large"
  replication_factor   = 3
  parameter_group_name = aws_dax_parameter_group.fast.name
  subnet_group_name    = aws_dax_subnet_group.near.name
  tags                 = { team = "shop" }

  server_side_encryption {
    enabled = true
  }
}
