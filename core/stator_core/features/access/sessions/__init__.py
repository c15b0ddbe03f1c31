"""Temporary credentials: what a session is, who may begin one, and whom it stands for.

In: STS's requests, an account, and the claims of a verified token. Out: a `Session`, or the
`Principal` that one is today. Encryption and signatures are the node's.
"""
