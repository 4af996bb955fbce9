# A host in each of three regions. The first one also runs the manager and the comparison server.
# group/ computes the firewall rules and the inventory, and host/ creates a machine.
#
# To add a region, add a provider in versions.tf, and a role, an address and a module here.
locals {
  roles = {
    us-east-1      = ["manager", "compare", "peer"]
    eu-central-1   = ["peer"]
    ap-northeast-1 = ["peer"]
  }
  # Security groups can't refer to each other across regions, so the rules use elastic addresses,
  # which are allocated before the instances.
  addresses = {
    us-east-1      = module.us_east_1.address
    eu-central-1   = module.eu_central_1.address
    ap-northeast-1 = module.ap_northeast_1.address
  }
  dns_names = {
    us-east-1      = module.us_east_1.dns_name
    eu-central-1   = module.eu_central_1.dns_name
    ap-northeast-1 = module.ap_northeast_1.dns_name
  }
  common = {
    architecture = var.architecture
    public_key   = file(pathexpand(var.ssh_public_key_file))
    ssh_from     = var.ssh_from
  }
}

module "group" {
  source = "./group"

  roles        = local.roles
  addresses    = local.addresses
  dns_names    = local.dns_names
  manager_port = var.manager_port
  peer_port    = var.peer_port
  node_port    = var.node_port
  service      = var.service
  cloud_init   = file("${path.module}/../cloud-init.yaml")
}

module "us_east_1" {
  source    = "./host"
  providers = { aws = aws.us_east_1 }

  common    = local.common
  rules     = module.group.rules["us-east-1"]
  user_data = module.group.user_data["us-east-1"]
}

module "eu_central_1" {
  source    = "./host"
  providers = { aws = aws.eu_central_1 }

  common    = local.common
  rules     = module.group.rules["eu-central-1"]
  user_data = module.group.user_data["eu-central-1"]
}

module "ap_northeast_1" {
  source    = "./host"
  providers = { aws = aws.ap_northeast_1 }

  common    = local.common
  rules     = module.group.rules["ap-northeast-1"]
  user_data = module.group.user_data["ap-northeast-1"]
}
