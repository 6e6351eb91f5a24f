// Lists the keys of a bucket in partition order, one page at a time (core/api/key_cursor.h). The
// query for one partition is a part (ListingPart), and has an operation ID of its own. In a
// multi-node cluster, several parts run concurrently.
//
// Each part reads from one owner, with failover to the next. For a Redis scan, that is normally the
// *home*, the owner that executes the partition's Redis commands (state/home_route.h). With the
// request's option `all_replicas`, which backups use, a part reads from all reachable owners.
//
// The work per page is bounded, so a page that is not the last one may be short or even empty.
// Owners report how much they have scanned (`skipped_keys` and `scanned_bytes`) and,
// if they reached their work limit, the last key that they scanned (`stopped_after`).
#pragma once

#include <string>

#include "core/coordinator/component.h"

namespace vordb::coordinator {

class KeyLister : Component {
 public:
  explicit KeyLister(const Component& parent) : Component(parent) {}

  // Validates a request for one page, and starts its first parts.
  void list_keys(AdmittedRequest&& request);
  // Sends or retries the query for one partition. `op` is the part's ID.
  void request_part(OpId op);
  // Handles one owner's response to a part.
  void handle_list_reply(KeyListReply reply);
  // Cancels the remaining parts and sends `reply`, with the collected keys unless it is an error.
  // `op` is the listing's ID.
  void end_listing(OpId op, ClientReply reply);

 private:
  void request_next_parts(OpId op, std::string after);  // `op` is the listing's ID
  // In these four, `op` or `reply.op` is a part's ID.
  void request_at_home(OpId op, const OwnerSets& sets, KeyList&& list);
  void request_at_replicas(OpId op, const OwnerSets& sets, KeyList&& list);
  void merge_replica_reply(KeyListReply&& reply);
  bool try_complete_part(OpId op);  // returns true if the part is done, which may invalidate `op`

  void collect_parts(OpId op);  // `op` is the listing's ID
};

}  // namespace vordb::coordinator
