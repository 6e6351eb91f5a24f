#include "core/api/client_api.h"

#include <utility>

namespace vordb {

namespace {

struct ErrorNames {
  const char* tcp;
  const char* http;
};

constexpr ErrorNames kErrorNames[] = {{"BAD_REQUEST", "bad_request"},
                                      {"NOT_FOUND", "bucket_not_found"},
                                      {"ALREADY_EXISTS", "bucket_already_exists"},
                                      {"BAD_REQUEST", "type_mismatch"},
                                      {"BAD_REQUEST", "overflow"},
                                      {"TOO_LARGE", "too_large"},
                                      {"BAD_REQUEST", "token_reused"},
                                      {"UNAVAILABLE", "unavailable"},
                                      {"DISK_FULL", "disk_full"},
                                      {"CORRUPT", "corrupt"},
                                      {"UNAVAILABLE", "purging"},
                                      {"UNAVAILABLE", "not_ready"},
                                      {"FORBIDDEN", "forbidden"},
                                      {"UNAVAILABLE", "left"},
                                      {"FORBIDDEN", "not_empty"},
                                      {"FORBIDDEN", "conflict"},
                                      {"INVALID_REQUEST", "invalid_request"},
                                      {"UNAUTHENTICATED", "unauthenticated"}};

}  // namespace

const char* tcp_code(ErrorCode code) { return kErrorNames[int(code)].tcp; }
const char* http_error_code(ErrorCode code) { return kErrorNames[int(code)].http; }

ClientReply ClientReply::from_error(ClientError error) {
  ClientReply reply;
  reply.kind = Kind::kError;
  reply.error = std::move(error);
  return reply;
}

namespace {

void fill_quorum(Quorum omitted, uint8_t n, uint8_t& number, Share& share) {
  if (number != 0) return;
  const Quorum quorum = share == Share::kNone ? omitted : Quorum(1, share);
  number = uint8_t(quorum.of(n));
  share = quorum.count > 1 ? Share::kNone : quorum.share;
}

}  // namespace

void BucketConfig::fill_quorums(BucketQuorums omitted) {
  fill_quorum(omitted.write, replication_n, write_quorum, write_share);
  fill_quorum(omitted.read, replication_n, read_quorum, read_share);
}

void BucketConfig::set_quorums(BucketQuorums to) {
  write_quorum = read_quorum = 0;
  write_share = read_share = Share::kNone;
  fill_quorums(to);
}

}  // namespace vordb
