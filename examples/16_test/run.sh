#!/bin/sh
# Two students have handed in three programs each, and `mpcomm test` grades them: it is their network,
# which cuts nodes off and doubles messages, and their clients. Look at the sentences below the
# table: each names a bug. Exit code 3 means that a program is wrong.
#
# The programs beside this script are right ones for all workloads, and bugs.py has wrong ones. They
# need Python 3.9 or newer.
mpcomm test --grade class.txt --peers 3 --time 1s --seed 1
