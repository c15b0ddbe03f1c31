# The chart's values for one Region. Each cluster has another name and certificate.
pool:
  spec:
    region:
      name: eu-west-1
      tlsSecretName: region-tls
      service:
        type: LoadBalancer
