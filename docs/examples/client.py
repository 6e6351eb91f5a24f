"""A minimal client for the VorDB binary protocol. Usage: client.py [HOST [PORT]]"""

import socket
import struct
import sys
import uuid

from proto import client_pb2 as pb


class VorDBError(Exception):
    def __init__(self, error):
        super().__init__(f"{error.code}: {error.message}")
        self.may_have_applied = error.outcome != pb.REJECTED


class Client:
    def __init__(self, host="localhost", port=5001):
        # For TLS, wrap the socket with ssl.SSLContext.wrap_socket().
        self.stream = socket.create_connection((host, port), timeout=15).makefile("rwb")

    def call(self, **body):
        """Sends one request, such as call(get=pb.GetRequest(key=b"k")), and returns the response."""
        payload = pb.Request(**body).SerializeToString()
        self.stream.write(struct.pack(">I", len(payload)) + payload)
        self.stream.flush()
        (length,) = struct.unpack(">I", self._read(4))
        response = pb.Response.FromString(self._read(length))
        if response.HasField("error"):
            raise VorDBError(response.error)
        return response

    def _read(self, length):
        data = self.stream.read(length)
        if len(data) < length:
            raise ConnectionError("the node closed the connection")
        return data


if __name__ == "__main__":
    client = Client(*sys.argv[1:3])

    client.call(put=pb.PutRequest(key=b"greeting", value=b"hello"))
    print(client.call(get=pb.GetRequest(key=b"greeting")).value.value)

    client.call(set_add=pb.SetAddRequest(key=b"fruit", elements=[b"pear", b"apple"]))
    print(list(client.call(set_members=pb.SetMembersRequest(key=b"fruit")).set_members.members))

    # With an idempotency key, a retried increment is counted once.
    increment = pb.CounterIncrementRequest(key=b"likes", amount=5, request_token=uuid.uuid4().bytes)
    client.call(counter_increment=increment)
    client.call(counter_increment=increment)
    print(client.call(counter_value=pb.CounterValueRequest(key=b"likes")).counter_value.value)

    try:
        client.call(get=pb.GetRequest(bucket=b"missing", key=b"greeting"))
    except VorDBError as error:
        print(error)
