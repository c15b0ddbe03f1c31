"""The supervisor's API for the operator of Kubernetes, and tables that follow `Table` objects."""
