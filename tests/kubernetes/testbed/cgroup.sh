#!/bin/bash
# cgroup.sh NAME makes the cgroup below which a node's kubelet keeps its pods, in v1 or v2.
#
# It gets four times the usual weight. Otherwise all pods of a node would weigh as much as one of
# the dozens of programs around them, and a replica that waits a second for a processor costs its
# leader the quorum.
set -euo pipefail
cd /sys/fs/cgroup

if [ -f cgroup.controllers ]; then
    # A cgroup has only the controllers that its parent hands on, and the kubelet wants these.
    for controller in cpu cpuset memory hugetlb pids; do
        ! grep -qw $controller cgroup.controllers || echo +$controller >cgroup.subtree_control
    done
    mkdir -p "$1"
    echo 400 >"$1/cpu.weight"
else
    for controller in memory cpu cpuacct cpuset pids devices freezer blkio systemd; do
        [ ! -d $controller ] || mkdir -p "$controller/$1"
    done
    [ ! -d cpu ] || echo 4096 >"cpu/$1/cpu.shares"
    # A cpuset without processors and memory takes no process.
    for what in cpus mems; do
        [ ! -d cpuset ] || cat cpuset/cpuset.$what >"cpuset/$1/cpuset.$what"
    done
fi
