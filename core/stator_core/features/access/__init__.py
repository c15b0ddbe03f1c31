"""Access: the account, sessions, what each request must be allowed, and the audit's records."""
