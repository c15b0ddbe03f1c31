"""Access: users, roles and sessions, the authorization of each request, and the audit."""
