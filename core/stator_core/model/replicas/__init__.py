"""What a global table's descriptor and items say of its replicas: members, settings, versions."""
