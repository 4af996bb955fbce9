# A small Debian host in one region, in a network of its own, at an address that stays.

terraform {
  required_providers {
    aws = {
      source = "hashicorp/aws"
    }
  }
}

variable "common" {
  description = "What all hosts have in common."
  type = object({
    architecture = string
    public_key   = string
    ssh_from     = list(string)
  })
}

variable "user_data" {
  description = "The host's own cloud-config, or null."
  type        = string
}

variable "rules" {
  description = "What is open besides ssh."
  type = map(object({
    protocol = string
    port     = number
    address  = string
  }))
}

output "address" {
  description = "The host's public address."
  value       = aws_eip.host.public_ip
}

output "dns_name" {
  description = "A name that stands for the public address, and at the host itself for its private one."
  value       = aws_eip.host.public_dns
}

locals {
  name = "mpcomm"
  # The smallest with memory for manager, peer and comparison server on one host (1 GiB).
  instance_type = { x86_64 = "t3.micro", arm64 = "t4g.micro" }[var.common.architecture]
  debian_name   = { x86_64 = "amd64", arm64 = "arm64" }[var.common.architecture]
}

data "aws_ami" "debian" {
  most_recent = true
  owners      = ["136693071363"] # Debian's account.

  filter {
    name   = "name"
    values = ["debian-12-${local.debian_name}-*"]
  }
}

# Not every zone of a region has every type of instance.
data "aws_ec2_instance_type_offerings" "host" {
  location_type = "availability-zone"

  filter {
    name   = "instance-type"
    values = [local.instance_type]
  }
}

resource "aws_vpc" "host" {
  cidr_block           = "10.0.0.0/24"
  enable_dns_hostnames = true
  tags                 = { Name = local.name }
}

resource "aws_internet_gateway" "host" {
  vpc_id = aws_vpc.host.id
  tags   = { Name = local.name }
}

resource "aws_subnet" "host" {
  vpc_id            = aws_vpc.host.id
  cidr_block        = aws_vpc.host.cidr_block
  availability_zone = sort(data.aws_ec2_instance_type_offerings.host.locations)[0]
  tags              = { Name = local.name }

  lifecycle {
    ignore_changes = [availability_zone]
  }
}

resource "aws_route_table" "host" {
  vpc_id = aws_vpc.host.id
  tags   = { Name = local.name }

  route {
    cidr_block = "0.0.0.0/0"
    gateway_id = aws_internet_gateway.host.id
  }
}

resource "aws_route_table_association" "host" {
  subnet_id      = aws_subnet.host.id
  route_table_id = aws_route_table.host.id
}

resource "aws_eip" "host" {
  domain     = "vpc"
  tags       = { Name = local.name }
  depends_on = [aws_internet_gateway.host]
}

resource "aws_eip_association" "host" {
  allocation_id = aws_eip.host.id
  instance_id   = aws_instance.host.id
}

resource "aws_security_group" "host" {
  name_prefix = "${local.name}-"
  description = "mpcomm: ssh from outside, the rest between the hosts"
  vpc_id      = aws_vpc.host.id
  tags        = { Name = local.name }
}

resource "aws_vpc_security_group_ingress_rule" "ssh" {
  for_each = toset(var.common.ssh_from)

  security_group_id = aws_security_group.host.id
  description       = "ssh"
  cidr_ipv4         = each.value
  ip_protocol       = "tcp"
  from_port         = 22
  to_port           = 22
}

resource "aws_vpc_security_group_ingress_rule" "group" {
  for_each = var.rules

  security_group_id = aws_security_group.host.id
  description       = each.key
  cidr_ipv4         = "${each.value.address}/32"
  ip_protocol       = each.value.protocol
  from_port         = each.value.port
  to_port           = each.value.port
}

resource "aws_vpc_security_group_egress_rule" "all" {
  security_group_id = aws_security_group.host.id
  description       = "everything outwards"
  cidr_ipv4         = "0.0.0.0/0"
  ip_protocol       = "-1"
}

resource "aws_key_pair" "host" {
  key_name_prefix = "${local.name}-"
  public_key      = var.common.public_key
}

resource "aws_instance" "host" {
  ami                    = data.aws_ami.debian.id
  instance_type          = local.instance_type
  subnet_id              = aws_subnet.host.id
  vpc_security_group_ids = [aws_security_group.host.id]
  key_name               = aws_key_pair.host.key_name
  tags                   = { Name = local.name }

  # A cloud-config counts at the first start only. Packed, since a host gets 16 KiB at most.
  user_data_base64            = var.user_data == null ? null : base64gzip(var.user_data)
  user_data_replace_on_change = true

  # A temporary public address for cloud-init. The elastic address replaces it, maybe during a download.
  associate_public_ip_address = true
  depends_on                  = [aws_route_table_association.host]

  metadata_options {
    http_tokens = "required"
  }

  lifecycle {
    # A newer image is no reason to throw a host away.
    ignore_changes = [ami]
  }
}
