"""What the gRPC port says that it serves. Unary calls' health is in test_server.py."""

from grpc_health.v1 import health_pb2, health_pb2_grpc
from grpc_reflection.v1alpha import reflection_pb2, reflection_pb2_grpc

from stator_node.api.generated.stator.v1 import stream_pb2
from support.api.grpc_calls import serve
from support.api.small_table import SmallTable

STREAM = "stator.v1.CallStream"


def test_health_and_reflection_name_the_stream():
    async def scenario(_, channel):
        asked = health_pb2.HealthCheckRequest(service=STREAM)
        health = await health_pb2_grpc.HealthStub(channel).Check(asked)
        assert health.status == health_pb2.HealthCheckResponse.SERVING
        questions = [
            reflection_pb2.ServerReflectionRequest(list_services=""),
            reflection_pb2.ServerReflectionRequest(file_containing_symbol=STREAM),
        ]
        stub = reflection_pb2_grpc.ServerReflectionStub(channel)
        listed, file = [answer async for answer in stub.ServerReflectionInfo(iter(questions))]
        assert STREAM in {service.name for service in listed.list_services_response.service}
        contracts = file.file_descriptor_response.file_descriptor_proto
        assert stream_pb2.DESCRIPTOR.serialized_pb in contracts

    serve(SmallTable(), scenario)
