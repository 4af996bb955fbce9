# A host for each entry of var.regions. The first one also runs the manager and the comparison server.
# group/ computes the firewall rules and the inventory, and host/ creates a machine.
#
# Providers and modules are named after their default regions, whatever var.regions says, because
# existing states refer to those names. To add a host, add a region in variables.tf, a provider in
# versions.tf, and an address, a DNS name and a module here.
locals {
  # A host is named after its region. The second one in us-east-1 is us-east-1-2.
  ordinals = [for i, region in var.regions : length([for other in slice(var.regions, 0, i + 1) : other if other == region])]
  names    = [for i, region in var.regions : local.ordinals[i] == 1 ? region : "${region}-${local.ordinals[i]}"]
  roles    = { for i, name in local.names : name => i == 0 ? ["manager", "compare", "peer"] : ["peer"] }
  # Security groups can't refer to each other across regions, so the rules use elastic addresses,
  # which are allocated before the instances.
  addresses = zipmap(local.names, [module.us_east_1.address, module.eu_central_1.address, module.ap_northeast_1.address])
  dns_names = zipmap(local.names, [module.us_east_1.dns_name, module.eu_central_1.dns_name, module.ap_northeast_1.dns_name])
  common = {
    architecture = var.architecture
    public_key   = file(pathexpand(var.ssh_public_key_file))
    ssh_from     = var.ssh_from
  }
}

module "group" {
  source = "./group"

  regions      = zipmap(local.names, var.regions)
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
  rules     = module.group.rules[local.names[0]]
  user_data = module.group.user_data[local.names[0]]
}

module "eu_central_1" {
  source    = "./host"
  providers = { aws = aws.eu_central_1 }

  common    = local.common
  rules     = module.group.rules[local.names[1]]
  user_data = module.group.user_data[local.names[1]]
}

module "ap_northeast_1" {
  source    = "./host"
  providers = { aws = aws.ap_northeast_1 }

  common    = local.common
  rules     = module.group.rules[local.names[2]]
  user_data = module.group.user_data[local.names[2]]
}
