"""The pages. Each module has `routes`, which the server finds, and a directory of templates."""
