"""A client's side of unary calls: DynamoDB's JSON into messages, and back."""

from stator_node.api.grpc.reading import Reading
from stator_node.api.grpc.writers import writer_of


def serialized(message_class, members):
    return writer_of(message_class.DESCRIPTOR).write(members)


def members_of(message):
    reading = Reading(message)
    list(reading.steps())
    return reading.members
