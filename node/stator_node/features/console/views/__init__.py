"""The pages. Each module has `routes`, and templates in the folder of its name."""
