terraform {
  required_version = ">= 1.5"

  required_providers {
    aws = {
      source  = "hashicorp/aws"
      version = ">= 5.40, < 7.0"
    }
  }
}

# A provider for each host. Credentials come from the environment or from ~/.aws, as for the AWS CLI.
provider "aws" {
  alias  = "us_east_1"
  region = var.regions[0]
}

provider "aws" {
  alias  = "eu_central_1"
  region = var.regions[1]
}

provider "aws" {
  alias  = "ap_northeast_1"
  region = var.regions[2]
}
