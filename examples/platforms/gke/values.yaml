# Google Kubernetes Engine. This has not been run: docs/production/platforms.md.
pool:
  spec:
    # Use your regional cluster's zones. In Autopilot, they may have no node yet.
    zones: [europe-west4-a, europe-west4-b, europe-west4-c]
    # Machines that take only Hyperdisk, such as N4, need a class of the type hyperdisk-balanced.
    # Google Cloud encrypts every disk.
    volume: {size: 100Gi, storageClassName: premium-rwo}
