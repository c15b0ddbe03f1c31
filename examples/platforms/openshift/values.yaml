# OpenShift. This has not been run: docs/production/platforms.md.
operator:
  # OpenShift gives each namespace's pods a user and a group, and refuses others.
  volumeGroup: none
pool:
  spec:
    # Name a class of encrypted volumes, such as gp3-csi on AWS.
    volume: {size: 100Gi, storageClassName: encrypted}
