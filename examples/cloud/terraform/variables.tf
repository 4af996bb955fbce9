variable "ssh_from" {
  description = "The IPv4 addresses that may reach ssh, such as [\"198.51.100.7/32\"]: yours."
  type        = list(string)

  validation {
    condition     = length(var.ssh_from) > 0 && alltrue([for range in var.ssh_from : can(cidrnetmask(range))])
    error_message = "ssh_from is a list of IPv4 ranges such as 198.51.100.7/32, at least one."
  }
}

variable "ssh_public_key_file" {
  description = "The public key that ssh logs in with."
  type        = string
  default     = "~/.ssh/id_ed25519.pub"
}

variable "regions" {
  description = "The regions of the three hosts, the manager's first. They may be equal. Destroy the hosts before you change this."
  type        = list(string)
  default     = ["us-east-1", "eu-central-1", "ap-northeast-1"]

  validation {
    condition     = length(var.regions) == 3 && alltrue([for region in var.regions : can(regex("^[a-z]+(-[a-z]+)+-[0-9]+$", region))])
    error_message = "regions is a list of three AWS regions such as us-east-1, without a zone's letter."
  }
}

variable "architecture" {
  description = "x86_64 or arm64: of the instances, and so of the executable that they run."
  type        = string
  default     = "x86_64"

  validation {
    condition     = contains(["x86_64", "arm64"], var.architecture)
    error_message = "architecture is x86_64 or arm64."
  }
}

variable "manager_port" {
  description = "TCP port of the manager."
  type        = number
  default     = 5678
}

variable "peer_port" {
  description = "Port of each peer: UDP for multicasts, TCP for backlogs, start signals and logs."
  type        = number
  default     = 5680
}

variable "node_port" {
  description = "Port of gossip or ring nodes, TCP and UDP, to open between all hosts; null if there are none."
  type        = number
  default     = null
}

variable "service" {
  description = "What each host runs as a service at node_port, made by ../cloud-init.yaml: kind is gossip or tokenring, url where the executable is fetched, sha256 what it has to be. Null for deploy.sh."
  type        = object({ kind = string, url = string, sha256 = string })
  default     = null

  validation {
    condition     = var.service == null || contains(["gossip", "tokenring"], try(var.service.kind, ""))
    error_message = "kind of service is gossip or tokenring."
  }
  validation {
    condition     = var.service == null || can(regex("^[0-9a-f]{64}$", var.service.sha256))
    error_message = "sha256 of service is 64 hex digits, as in SHA256SUMS."
  }
  validation {
    # The file that gets it is read by a shell.
    condition     = var.service == null || can(regex("^https?://[A-Za-z0-9._~:/?#@!+,=%-]+$", var.service.url))
    error_message = "url of service begins with https:// or http://, and has no blanks, quotes or shell characters."
  }
}
