terraform {
  required_providers {
    aws = {
      source  = "hashicorp/aws"
      version = "~> 6.46"
    }
  }
}

variable "endpoint" {
  description = "Stator's HTTP address in eu-west-1. It passes on what is signed for us-east-1."
  type        = string
  default     = "http://127.0.0.1:8000"
}

provider "aws" {
  region                  = "eu-west-1"
  skip_metadata_api_check = true

  # A service that is not named here would be asked at AWS.
  endpoints {
    appautoscaling = var.endpoint
    cloudwatch     = var.endpoint
    dax            = var.endpoint
    dynamodb       = var.endpoint
    iam            = var.endpoint
    kms            = var.endpoint
    lambda         = var.endpoint
    sts            = var.endpoint
  }
}
