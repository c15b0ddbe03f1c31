"""What earlier releases have left in Kubernetes. Only `operator_process.py` imports this."""
