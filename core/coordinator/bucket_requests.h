// Requests on buckets. Queries are served from the configuration. Changes are sent to the
// membership actor, which makes them by Paxos. A flush also needs every member to respond, because
// an isolated one would keep acknowledging writes that the flush then deletes (C41).
#pragma once

#include "core/coordinator/component.h"

namespace vordb::coordinator {

class BucketRequests : Component {
 public:
  explicit BucketRequests(const Component& parent) : Component(parent) {}

  // Describes one bucket, or lists those that the user may see. A list also reports the user's
  // grants, the number of members that remain in this site, and whether this node's disk is full.
  void serve_bucket_query(const AdmittedRequest& request);
  // Creates, deletes or flushes (empties) a bucket. A Redis database is a bucket too: kRedisOpen
  // creates a numbered one, and kRedisFlush empties one. Until its first write, a numbered database
  // may be *unopened*: the configuration only reserves its ID and default settings (H9).
  void change_bucket(AdmittedRequest&& request);
  // Completes the request with the membership actor's result.
  void handle_change_reply(BucketChangeReply reply);
};

}  // namespace vordb::coordinator
