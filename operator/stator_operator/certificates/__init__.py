"""X.509 certificates, TLS to supervisors, and the propagation of access keys to gateways.

In: a pool's Secrets. Out: certificates and TLS contexts, for `pools/`.
"""
