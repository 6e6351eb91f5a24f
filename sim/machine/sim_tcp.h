// Simulated TCP, between two nodes and between a client and a node.
//
// A connection delivers bytes in order. Each direction has a window, so a reader that stalls stops
// the writer. Some connections have a tiny window and short reads, which splits messages anywhere.
// The kernel of a paused process still accepts connections and data, and that of a killed process
// closes its connections.
//
// If a cut link drops a segment, that direction is broken, as when a firewall has lost its state.
// Further data is lost without notice. The writer usually gets a reset once the link has healed.
// The other side stays half-open until it writes. A machine that has lost power is as silent.
//
// Not modeled: TLS, DNS, the congestion window, and the delay of acknowledgements.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/node/base/backend.h"
#include "sim/machine/link_matrix.h"
#include "sim/machine/sim_loop.h"

namespace vordb::sim {

// The port of a client protocol, or else the cluster port.
using Port = std::optional<Protocol>;

// What a simulated client learns about its connection. Each callback is optional.
struct ClientObserver {
  // These two may close or destroy the ClientSocket.
  std::function<void(std::string_view bytes)> on_data = {};
  std::function<void(bool is_reset)> on_end = {};
  // For oracles only, and called within the node: a request of the connection reaches the shard;
  // the shard replies to one; the node has released the connection, and runs none of its requests.
  std::function<void(const ClientRequest& request)> on_submit = {};
  std::function<void(ClientId id, const ClientReply& reply)> on_reply = {};
  std::function<void()> on_release = {};
  std::string name = {};  // of the client, which SimTcp sets for the trace
};

class ClientSocket {
 public:
  // Closes the connection, and ends all callbacks.
  virtual ~ClientSocket() = default;
  // Never blocks: bytes that exceed the window wait in the client.
  virtual void send(std::string_view bytes) = 0;
  virtual size_t unsent_bytes() const = 0;
  // For oracles: the bytes that the node has read minus those that it has written. Nullopt once it
  // has stopped writing.
  virtual std::optional<int64_t> node_balance() const = 0;
  // While it is not reading, the client gets neither on_data nor on_end.
  virtual void set_reading(bool is_reading) = 0;
  // Closes the connection after the unsent bytes. Only the callbacks for oracles continue.
  virtual void close() = 0;
};

// A machine's side of SimTcp.
class TcpMachine {
 public:
  virtual ~TcpMachine() = default;
  virtual const std::string& address() const = 0;  // of its cluster port
  // The loop that serves a new connection; null if the port is closed. `client` is the number of a
  // client, whose connections all reach the same loop.
  virtual SimLoop* accepting_loop(Port port, uint32_t client) = 0;
  virtual void adopt(SimLoop& loop, Port port, StreamPtr stream) = 0;
  // Runs the completions that `event` has added to the loop, as soon as the process can.
  virtual void resume(SimLoop& loop, const Event& event) = 0;
  // Reports ByteStream::set_connection_id(). A null `observer` ends the association.
  virtual void identify(SimLoop& loop, uint64_t connection,
                        std::shared_ptr<const ClientObserver> observer) = 0;
};

class SimTcp {
 public:
  // Called for each segment between two machines, with its size and delay.
  using SegmentObserver =
      std::function<void(uint32_t from, uint32_t to, uint64_t bytes, uint64_t delay_us)>;

  // `retransmit_us` is the interval at which a sender repeats a segment that was dropped.
  SimTcp(LinkMatrix& links, Chooser& chooser, EventQueue& queue, Trace& trace,
         const uint64_t& now_us, uint64_t retransmit_us);
  ~SimTcp();

  void add_machine(TcpMachine& machine) { machines_.push_back({&machine}); }
  void set_observer(SegmentObserver observer) { observer_ = std::move(observer); }

  StreamPtr new_stream(uint32_t machine, SimLoop& loop);
  // Returns null if the connection is refused. With `has_lane`, the client's responses are events
  // of its own (kReply).
  std::unique_ptr<ClientSocket> connect(uint32_t client, uint32_t machine, Protocol protocol,
                                        ClientObserver observer, bool has_lane = false);

  // Handles an event with Event::is_segment.
  void handle(const Event& event);
  std::string describe(const Event& event) const;
  // The number of the event that sent the latest data to arrive from one machine at another.
  uint64_t last_sender_event(uint32_t from, uint32_t to) const;

  // The connections that the machine has accepted at this port, and has not closed.
  size_t accepted_count(uint32_t machine, Port port) const;
  // When a connection last broke such that its writer will never get a reset; 0: never.
  uint64_t last_silenced_us() const { return last_silenced_us_; }

  void on_process_start(uint32_t machine) { machines_[machine].is_powered_off = false; }
  // Closes the machine's streams and drops their handlers.
  void on_process_end(uint32_t machine, bool is_power_loss);
  // Resets the connections between the machine and its peers, and refuses those that it opens
  // before `until_us`.
  void reset_peer_connections(uint32_t machine, uint64_t until_us);

 private:
  struct Connection;
  struct End;
  class NodeStream;
  class Client;
  // One end of a connection.
  struct Ref {
    std::shared_ptr<Connection> connection;
    int side = 0;  // 0 has opened the connection
    End& end() const;
    Ref peer() const { return {connection, 1 - side}; }
  };
  struct Segment {
    // The last two are timers, which an end sends to itself.
    enum class Kind : uint8_t { kConnect, kAccept, kData, kEnd, kReset, kWritable, kRetransmit };
    Kind kind = Kind::kData;
    Ref to;
    std::string bytes;
  };
  struct Machine {
    TcpMachine* node = nullptr;
    bool is_powered_off = false;
    uint64_t refused_until_us = 0;
    std::map<uint32_t, uint64_t> sender_events = {};  // by source machine
  };

  ChoiceStream choices_of(const Ref& ref) const;
  Ref open(uint32_t from, uint32_t to, std::optional<uint32_t> client);
  void bind(const Ref& ref, SimLoop& loop);
  void start_connect(const Ref& ref);
  void accept(const Ref& ref);
  void schedule(Segment segment, uint64_t time_us);
  void send(const Ref& from, Segment::Kind kind, std::string bytes = {});
  void report_loss(const Ref& from, std::string_view bytes, DeliveryResult result);
  void schedule_retransmission(const Ref& ref, uint64_t delay_us);
  void retransmit(const Ref& ref);
  void receive(Segment& segment, const Event& event);
  // Completes the operations of the end that can make progress.
  void advance(const Ref& ref);
  void advance_read(const Ref& ref, bool is_arrival);
  void advance_write(const Ref& ref);
  void advance_client(const Ref& ref);
  size_t writable_bytes(const Ref& ref);
  // Removes bytes from the input, which opens the peer's window.
  void consume(const Ref& ref, size_t bytes);
  void cancel(const Ref& ref);
  void close(const Ref& ref);

  LinkMatrix& links_;
  Chooser& chooser_;
  EventQueue& queue_;
  Trace& trace_;
  const uint64_t& now_us_;
  const uint64_t retransmit_us_;
  SegmentObserver observer_;
  std::vector<Machine> machines_;
  std::map<uint64_t, Ref> open_ends_;  // those of nodes, by End::id
  uint64_t last_id_ = 0;
  uint64_t last_silenced_us_ = 0;
  Pool<Segment> segments_;
};

}  // namespace vordb::sim
