"""DAX's protocol, as AWS's clients speak it: from its bytes to DynamoDB's JSON, and back.

AWS does not document it. The source of all of it is what those clients send and accept.
"""
