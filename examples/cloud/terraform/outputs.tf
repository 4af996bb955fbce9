# terraform output -raw inventory > hosts.txt
# The hosts accept ssh up to a minute after `apply` has finished; deploy's --wait covers that gap.
output "inventory" {
  description = "The inventory for deploy.sh and `mpcomm lab --inventory`."
  value       = module.group.inventory

  # It is worth something when the hosts are there, and their addresses with them.
  depends_on = [module.us_east_1, module.eu_central_1, module.ap_northeast_1]
}

# terraform output -raw machines > machines.txt
output "machines" {
  description = "The machines file of a ring or a gossip network, where node_port is set."
  value       = module.group.machines
  depends_on  = [module.us_east_1, module.eu_central_1, module.ap_northeast_1]
}
