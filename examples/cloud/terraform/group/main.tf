# Who may reach whom at which port, and the inventory. Pure: it makes nothing and needs no provider.

variable "regions" {
  description = "The region of each host, by its name."
  type        = map(string)
}

variable "roles" {
  description = "The roles of each host, by its name."
  type        = map(list(string))
}

variable "addresses" {
  description = "The public address of each host, by its name."
  type        = map(string)
}

variable "dns_names" {
  description = "The DNS name of each host, by its name."
  type        = map(string)
}

variable "manager_port" {
  type = number
}

variable "peer_port" {
  type = number
}

variable "node_port" {
  type = number
}

variable "service" {
  type = object({ kind = string, url = string, sha256 = string })
}

variable "cloud_init" {
  description = "The cloud-config of a machine with a service, whose first files are put in its place here."
  type        = string
}

locals {
  user     = "admin" # Debian's images have this user.
  hosts    = keys(var.roles)
  managers = [for host in local.hosts : host if contains(var.roles[host], "manager")]
  peers    = [for host in local.hosts : host if contains(var.roles[host], "peer")]
  compare  = [for host in local.hosts : host if contains(var.roles[host], "compare")]

  machines = var.node_port == null ? "" : join("", [
    for host in local.hosts : "${host} ${var.dns_names[host]}:${var.node_port}\n"
  ])
  cloud_init = yamldecode(var.cloud_init)
  # What differs from host to host, by its path. The security group is the firewall.
  own_files = {
    for host in local.hosts : host => {
      "/etc/mpcomm/machines.txt" = local.machines
      "/etc/mpcomm/setup.env"    = <<-EOT
        SERVICE=mpcomm-${try(var.service.kind, "")}@${host}
        URL=${try(var.service.url, "")}
        SHA256=${try(var.service.sha256, "")}
        FIREWALL=none
      EOT
    }
  }

  # What each role is reached at, and by whom. A host may be among those, through its own public address.
  # Public addresses suffice: each host has a VPC of its own, so the others' names resolve to them.
  services = {
    manager = [{ name = "manager", protocol = "tcp", port = var.manager_port, from = local.hosts }]
    peer = [
      { name = "multicast", protocol = "udp", port = var.peer_port, from = local.peers },
      # The comparison server starts runs here, and the other peers send their backlogs.
      { name = "control", protocol = "tcp", port = var.peer_port, from = distinct(concat(local.compare, local.peers)) },
    ]
    compare = []
  }
  nodes = var.node_port == null ? [] : [
    for protocol in ["tcp", "udp"] :
    { name = "node ${protocol}", protocol = protocol, port = var.node_port, from = local.hosts }
  ]
}

output "rules" {
  description = "What is open at each host: protocol, port and the address that may reach it."
  # The keys don't depend on addresses, which are known late.
  value = {
    for host in local.hosts : host => merge([
      for service in concat(local.nodes, flatten([for role in var.roles[host] : local.services[role]])) : {
        for from in service.from : "${service.name} from ${from}" => {
          protocol = service.protocol
          port     = service.port
          address  = var.addresses[from]
        }
      }
    ]...)
  }

  precondition {
    condition     = length(distinct([var.manager_port, var.peer_port, coalesce(var.node_port, 0)])) == 3
    error_message = "manager_port, peer_port and node_port have to differ."
  }
}

output "inventory" {
  description = "A line a host, the manager first: whom ssh logs in as, region, roles, and ports where they aren't the usual ones."
  value = join("", [
    for host in concat(local.managers, [for host in local.hosts : host if !contains(local.managers, host)]) :
    "${join(" ", concat(
      ["${local.user}@${var.addresses[host]}", var.regions[host], join(",", var.roles[host])],
      contains(local.peers, host) && var.peer_port != 5680 ? ["port=${var.peer_port}"] : [],
      contains(local.managers, host) && var.manager_port != 5678 ? ["manager-port=${var.manager_port}"] : [],
    ))}\n"
  ])
}

output "machines" {
  description = "A line a host: its name, and where its node is reached."
  value       = local.machines
}

output "user_data" {
  description = "The cloud-config of each host; null without a service."
  value = {
    for host in local.hosts : host => var.service == null ? null : "#cloud-config\n${yamlencode(merge(local.cloud_init, {
      write_files = [
        for each in local.cloud_init.write_files :
        merge(each, { content = lookup(local.own_files[host], each.path, each.content) })
        if each.path != "/etc/nftables.conf"
      ]
    }))}"
  }

  precondition {
    condition     = var.service == null || var.node_port != null
    error_message = "service wants a node_port."
  }
}
