"""Who proves what: X.509 certificates, TLS to supervisors, access keys brought to gateways.

In: a pool's Secrets. Out: certificates and TLS contexts, for `pools/`.
"""
