"""What an attribute value is: its canonical form, its size, its rules.

In: DynamoDB's JSON, from requests and expressions. Out: canonical values, or DynamoDB's error.
"""
