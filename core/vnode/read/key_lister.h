// Lists the keys of a bucket in one partition, in storage order. Like a read (reader.h), a listing
// sees only durable data, and waits for a commit if it omits a key that has only just expired.
// Otherwise a restart could move the clock back, and the key would reappear. A Redis key is listed
// according to its *header*: all entries except set elements and hash fields, which sort after it.
#pragma once

#include "core/vnode/common/component.h"
#include "core/vnode/home/home_barrier.h"
#include "core/vnode/home/quorum_gate.h"
#include "core/vnode/read/read_state.h"

namespace vordb::vnode {

class KeyLister : Component {
 public:
  KeyLister(const Component& component, ReadState& state, const HomeBarrier& home,
            const QuorumGate& gate)
      : Component(component), state_(state), home_(home), gate_(gate) {}

  void begin(KeyList list);
  // Continues the listing that has waited for the disk operation `op`.
  void resume(OpId op, ReadResult& result) { scan(state_.listings_.unpark(op), &result); }
  // Call at each tick. Returns true once after listings have skipped many expired or deleted keys.
  bool take_sweep_request() {
    return state_.ticks_until_sweep_ != 0 && --state_.ticks_until_sweep_ == 0;
  }

 private:
  std::optional<ClientError> admission_error(const KeyList& list);
  void scan(ListTask task, ReadResult* read_result);
  // Processes one entry, and moves the scan to the next key once the result for this one is known.
  void list_entry(ListTask& task, const types::DataType& type, const EntryName& name,
                  SharedEntry entry) const;
  // Ends the scan of `task.last_key`. Lists it if it has a header that shows that it exists.
  void end_key(ListTask& task, const types::DataType& type) const;

  ReadState& state_;
  HomeBarrier home_;
  QuorumGate gate_;
};

}  // namespace vordb::vnode
