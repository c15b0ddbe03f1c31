"""What was measured, in CloudWatch's terms: the words that those who count and who read share."""
