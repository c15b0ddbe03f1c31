# Amazon EKS. Apply storage-class.yaml first. This has not been run: docs/production/platforms.md.
pool:
  spec:
    # Use your subnets' zones. With Karpenter or Auto Mode, they may have no node yet.
    zones: [eu-west-1a, eu-west-1b, eu-west-1c]
    volume: {size: 100Gi, storageClassName: stator-gp3}
