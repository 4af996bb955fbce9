# Runs a ring or gossip node as a service on each machine, named after its region. Copy this file to
# service.tfvars, edit it, and run:
#
#   terraform apply -var-file service.tfvars
#   mpcomm secret > group.key
#   terraform output -raw inventory | while read -r host _; do
#     ssh -o StrictHostKeyChecking=accept-new "$host" \
#       'cloud-init status --wait </dev/null; sudo mpcomm-setup secret' < group.key
#   done
#
# No service starts without the secret. It goes through ssh because Terraform keeps user data in its
# state, and any process on a machine can read that data.
#
# Changing these settings or the machines replaces the machines, and their data is lost. The firewall
# is the cloud's, so deploy.sh works alongside the services.

# Your own IPv4 address.
ssh_from = ["198.51.100.7/32"]

# Opened for TCP and UDP between all machines. `terraform output -raw machines` prints their list.
node_port = 7400

# The machines download the executable from url. Its SHA-256 is in dist/release/SHA256SUMS.
service = {
  kind   = "tokenring"
  url    = "https://example.com/mpcomm-linux-x86_64"
  sha256 = "0000000000000000000000000000000000000000000000000000000000000000"
}
