"""`stator undelete` and `stator purge`: list deleted tables, bring one back, or erase it."""
