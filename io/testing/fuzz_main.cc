// vordb-fuzz: a libFuzzer target that acts as an unauthenticated client on one of a node's ports.
// `make nightly STEP=fuzz` runs it.
//
//   vordb-fuzz --http|--frames|--redis|--peer CORPUS [libFuzzer flags]
//
// Each input is sent through a socket to the real server. Its first byte selects the node's
// configuration, and its second is the offset at which the rest is split into two writes. In
// addition to sanitizer errors, a run fails if the client is authenticated as a user or as a peer,
// or if its connection stays open after it disconnects.
#include <sys/socket.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <fstream>

#include "core/node/peer/peer_frames.h"
#include "core/node/peer/peer_receiver.h"
#include "core/node/redis/redis_server.h"
#include "io/access/secret_file.h"
#include "io/net/certificate.h"
#include "io/peer/peer_security.h"
#include "io/testing/frame_fixture.h"
#include "io/testing/http_fixture.h"
#include "proto/peer.pb.h"

namespace vordb::io {
namespace {

using boost::asio::ip::tcp;

// Bits of an input's first byte.
constexpr uint8_t kWithTls = 1;
constexpr uint8_t kWithAnonymous = 2;
constexpr uint8_t kInBatches = 4;  // add batch headers, since a fuzzer cannot guess checksums

constexpr UserId kAnonymousId = 20;

std::string port_name;
spdlog::logger silent_log("fuzz");
HostSystem host_system(silent_log);
AsioLoop loop(host_system);
const google::protobuf::LogSilencer kSilentProtobuf;

struct SocketPair {
  SocketPair() {
    int ends[2];
    const int failed = socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends);
    VORDB_ASSERT(failed == 0, "socketpair() failed, probably because descriptors are leaked");
    client = ends[0];
    node.assign(tcp::v4(), ends[1]);
  }
  ~SocketPair() { close(client); }

  std::string received() const {
    char bytes[65536];
    return {bytes, size_t(std::max<ssize_t>(recv(client, bytes, sizeof bytes, 0), 0))};
  }

  int client = -1;
  tcp::socket node{loop.context};
};

template <typename Server>
void send_input(Server& server, const std::vector<std::string>& parts) {
  SocketPair pair;
  const auto drain = [&] {
    while (loop.context.poll() > 0 || !pair.received().empty()) {
    }
  };
  server.adopt(std::make_unique<Socket>(std::move(pair.node)));
  for (const std::string& part : parts) {
    send(pair.client, part.data(), part.size(), MSG_NOSIGNAL);
    drain();
  }
  shutdown(pair.client, SHUT_WR);
  drain();
  VORDB_ASSERT(server.connection_count() == 0,
               "a connection must close when its client disconnects");
}

struct ClientPorts {
  ClientPorts() {
    access.authenticator.set_admin_secrets({new_secret()});
    backend.deliver = [this](ClientId client, ClientReply reply) {
      ProtocolServer* const servers[] = {&http, &frames, &redis};
      return servers[size_t(parse_client_id(client).protocol)]->deliver(client, std::move(reply));
    };
  }

  void run(uint8_t mode, const std::vector<std::string>& parts) {
    const auto configuration = std::make_shared<Configuration>();
    configuration->epoch = kAnonymousId;
    if (mode & kWithAnonymous) configuration->users = {{kAnonymousId, "anonymous", {}, {}}};
    access.authenticator.set_configuration(configuration);
    tls.set_context(mode & kWithTls ? certificate : nullptr);
    node.last_change.request = 1;
    if (port_name == "--http") send_input(http, parts);
    if (port_name == "--frames") send_input(frames, parts);
    if (port_name == "--redis") send_input(redis, parts);
    VORDB_ASSERT(node.last_change.request == 1,
                 "an unauthenticated client must not run admin commands");
    for (const ClientRequest& request : std::exchange(backend.requests, {})) {
      VORDB_ASSERT(request.user == kAnonymousId ||
                       (request.user == kNoUser && request.operation == Operation::kPing),
                   "an unauthenticated client must not act as a user");
    }
    backend.values.clear();
    backend.violated_constraints.clear();
  }

  const TlsContext certificate =
      *server_context(*issue_certificate(new_certificate_authority(), {"n"}, 1));
  AuditLog audit{host_system};
  TlsAcceptor tls{loop.context, {}, audit};
  NodeActivity activity{host_system};
  ClientAccess access{audit, tls, activity};
  NodePlatform platform;
  testing::FakeBackend backend;
  testing::FakeNodeAdmin node;
  ShardMetrics metrics;
  HttpServer http{loop, backend, node, {}, metrics, access};
  FrameServer frames{loop, backend, {}, metrics, access};
  RedisServer redis{loop,   backend,
                    {},     metrics,
                    access, std::make_shared<RedisNodeState>("0", "n", host_system, platform)};
};

struct PeerPort {
  explicit PeerPort(bool with_secret) {
    if (with_secret) security.set_secrets({new_secret()});
  }
  void on_message() const {
    VORDB_ASSERT(!shared->security.is_enabled(),
                 "a secured node must not accept messages from a non-member");
  }

  PeerSecurity security;
  std::shared_ptr<SharedPeerState> shared =
      std::make_shared<SharedPeerState>(PeerOptions{}, "n", host_system, security);
  PeerReceiver receiver{
      loop, shared, {1, [this](uint16_t, ReceivedMessage&) { on_message(); }, [] {}}};
};

void run_input(uint8_t mode, std::vector<std::string> parts) {
  // Never destroyed, because OpenSSL is cleaned up at exit before the loop releases its references.
  static ClientPorts& clients = *new ClientPorts;
  static PeerPort &open = *new PeerPort(false), &secured = *new PeerPort(true);
  if (port_name != "--peer") return clients.run(mode, parts);
  if (mode & kInBatches) {
    for (std::string& part : parts) part.insert(0, batch_header(1, std::vector{part}));
  }
  send_input((mode & kWithTls ? secured : open).receiver, parts);
}

// Returns the TLS ClientHello of a node with a different cluster secret.
std::string client_hello() {
  SocketPair pair;
  Socket socket(std::move(pair.node));
  PeerSecurity security;
  security.set_secrets({new_secret()});
  security.encrypt(socket, /*is_client=*/true);
  socket.handshake([](StreamResult, size_t) {});
  socket.close();
  loop.context.poll();
  return pair.received();
}

std::vector<std::pair<std::string, std::string>> seeds() {
  using testing::request;
  pb::Request login;
  login.mutable_auth()->set_user("admin");
  login.mutable_auth()->set_secret("guess");
  pb::PeerHello hello;
  const PeerSecurity security;
  SharedPeerState({}, "m", host_system, security).fill_hello(&hello);
  pb::PeerMessage message;
  message.mutable_cluster_message()->mutable_heartbeat()->set_boot(1);
  const size_t header = empty_batch().size();
  return {
      {"", client_hello()},
      {"*3\r\n$5\r\nHELLO\r\n$1\r\n3\r\n$1\r\nx\r\nAUTH admin 'gu\\'ess'\r\n",
       "SET \"\\x41\" v NX\n"},
      {"MULTI\nMGET a b\nSCAN 0 MATCH [a-z]*\nSUNION a b\nEXEC\n",
       "CLIENT LIST\nCOMMAND DOCS get\n"},
      {single_batch(0, hello).substr(header), single_batch(0, message).substr(header)},
      {testing::put_frame(1, "k", "v"), testing::frame(login.SerializeAsString())},
      {request("GET", "/set/a%2Fb?limit=1", "", "Authorization: Basic YWRtaW46Z3Vlc3M=\r\n"),
       request("PUT", "/kv/k?w=1", R"({"value":"\u00e4"})", "Origin: http://x\r\n")},
      {request("POST", "/admin/users/create", R"({"name":"u","grants":["read,write:a*"]})"),
       request("POST", "/admin/join", R"({"seed_node":"n@[::1]:1"})")},
      {request("POST", "/buckets", "", "Transfer-Encoding: chunked\r\nExpect: 100-continue\r\n"),
       "c\r\n{\"name\":\"b\"}\r\n0\r\n\r\n"}};
}

}  // namespace

// NOLINTNEXTLINE(readability-*): libFuzzer declares it
extern "C" int LLVMFuzzerInitialize(int* argc, char*** argv) {
  port_name = *argc >= 3 ? (*argv)[1] : "";
  if (port_name != "--http" && port_name != "--frames" && port_name != "--redis" &&
      port_name != "--peer") {
    std::fputs("usage: vordb-fuzz --http|--frames|--redis|--peer CORPUS|INPUT [libFuzzer flags]\n",
               stderr);
    std::exit(2);
  }
  int number = 0;
  for (const auto& [first, second] : seeds()) {
    for (char mode = 0; mode < 8; ++mode) {
      std::ofstream(std::string((*argv)[2]) + "/seed" + std::to_string(++number))
          << mode << char(first.size()) << first << second;
    }
  }
  return 0;
}

// NOLINTNEXTLINE(readability-*): libFuzzer declares it
extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size < 2) return 0;
  const std::string rest(data + 2, data + size);
  const size_t cut = std::min<size_t>(data[1], rest.size());
  run_input(data[0], {rest.substr(0, cut), rest.substr(cut)});
  return 0;
}

}  // namespace vordb::io
