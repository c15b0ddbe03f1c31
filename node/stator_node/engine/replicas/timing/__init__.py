"""When the replicas of a pod work: the timers that they share, and the rates that they measure."""
