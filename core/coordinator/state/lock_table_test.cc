// Tests of the lock table, which makes the pipelined requests of one connection take effect in
// order: which requests conflict, and that every wait ends. A request on a key locks the key and,
// in a shared mode, its bucket. An in-order mutation goes directly to the key's only replica, which
// preserves the order, so it can share the key with other such mutations.
#include "core/coordinator/state/lock_table.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <string>

namespace lock_table_test {

using namespace vordb;
using namespace vordb::coordinator;

namespace {

// Tracks running and waiting requests by number.
class Harness {
 public:
  // Returns true if the request can run at once. Connection 0 means that it has no connection.
  bool submit(int number, Operation operation, const std::string& bucket,
              const std::string& key = "", bool in_order = false, uint64_t connection = 1) {
    ClientRequest request;
    request.client = ClientId(number);
    request.connection = connection;
    request.operation = operation;
    request.key = key;
    const LockRequest lock_request = locks_for_request(request, bucket, in_order);
    AdmittedRequest admitted(std::move(request), lock_request);
    const bool granted = locks_.acquire(admitted);
    if (granted) running_[number] = lock_request;
    return granted;
  }
  // Completes the request, and returns the requests that can now proceed.
  std::vector<int> complete(int number) {
    REQUIRE(running_.contains(number));
    std::vector<AdmittedRequest> ready;
    locks_.release(running_.at(number), ready);
    running_.erase(number);
    std::vector<int> numbers;
    for (const AdmittedRequest& request : ready) {
      numbers.push_back(int(request.client));
      running_[int(request.client)] = request.locks;
    }
    return numbers;
  }
  const std::map<int, LockRequest>& running() const { return running_; }
  const LockTable& locks() const { return locks_; }

 private:
  LockTable locks_;
  std::map<int, LockRequest> running_;
};

using Numbers = std::vector<int>;
constexpr Operation kGet = Operation::kGet, kPut = Operation::kPut, kList = Operation::kListKeys,
                    kCreate = Operation::kCreateBucket, kDrop = Operation::kDeleteBucket,
                    kGetBucket = Operation::kGetBucket, kListBuckets = Operation::kListBuckets;

}  // namespace

TEST_CASE("locks: reads of a key run concurrently, and wait for an earlier mutation") {
  Harness harness;
  CHECK(harness.submit(1, kGet, "b", "k"));
  CHECK(harness.submit(2, kGet, "b", "k"));
  CHECK_FALSE(harness.submit(3, kPut, "b", "k"));
  CHECK_FALSE(harness.submit(4, kGet, "b", "k"));
  CHECK_FALSE(harness.submit(5, kGet, "b", "k"));
  CHECK_FALSE(harness.submit(6, kPut, "b", "k"));
  CHECK(harness.complete(2).empty());
  CHECK(harness.complete(1) == Numbers{3});
  CHECK(harness.complete(3) == Numbers{4, 5});
  CHECK(harness.complete(4).empty());
  CHECK(harness.complete(5) == Numbers{6});
  CHECK(harness.locks().lock_count() == 2);  // the bucket and the key
  CHECK(harness.complete(6).empty());
  CHECK(harness.locks().lock_count() == 0);
  CHECK(harness.locks().waiter_count() == 0);
}

TEST_CASE("locks: other keys, buckets and connections do not wait") {
  Harness harness;
  CHECK(harness.submit(1, kPut, "b", "k"));
  CHECK_FALSE(harness.submit(2, kPut, "b", "k"));
  CHECK(harness.submit(3, kPut, "b", "l"));
  CHECK(harness.submit(4, kGet, "b", "m"));
  CHECK(harness.submit(5, kPut, "c", "k"));
  CHECK(harness.submit(6, kPut, "b", "k", /*in_order=*/false, /*connection=*/2));
  CHECK(harness.submit(7, kPut, "b", "k", /*in_order=*/false, /*connection=*/0));
  CHECK(harness.submit(8, Operation::kPing, "b", "k"));
}

TEST_CASE("locks: in-order mutations run concurrently only while no request is waiting") {
  Harness harness;
  CHECK(harness.submit(1, kPut, "b", "k", /*in_order=*/true));
  CHECK(harness.submit(2, kPut, "b", "k", /*in_order=*/true));
  CHECK_FALSE(harness.submit(3, kGet, "b", "k"));
  CHECK_FALSE(harness.submit(4, kPut, "b", "k", /*in_order=*/true));
  CHECK_FALSE(harness.submit(5, kPut, "b", "k", /*in_order=*/true));
  CHECK(harness.complete(1).empty());
  CHECK(harness.complete(2) == Numbers{3});
  // Mutations that had to wait run one at a time, because the key may have more replicas by then.
  CHECK(harness.complete(3) == Numbers{4});
  CHECK_FALSE(harness.submit(6, kPut, "b", "k", /*in_order=*/true));
  CHECK(harness.complete(4) == Numbers{5});
  CHECK(harness.complete(5) == Numbers{6});
}

TEST_CASE("locks: a request waiting for its bucket lock keeps its position for the key lock") {
  Harness harness;
  CHECK(harness.submit(1, kCreate, "b"));
  CHECK_FALSE(harness.submit(2, kPut, "b", "k", /*in_order=*/true));
  CHECK_FALSE(harness.submit(3, kPut, "b", "k", /*in_order=*/true));
  CHECK_FALSE(harness.submit(4, kGet, "b", "k"));
  CHECK(harness.complete(1) == Numbers{2});
  CHECK(harness.complete(2) == Numbers{3});
  CHECK(harness.complete(3) == Numbers{4});
}

TEST_CASE("locks: a listing waits for earlier mutations, and later mutations wait for it") {
  Harness harness;
  CHECK(harness.submit(1, kPut, "b", "k"));
  CHECK(harness.submit(2, kPut, "b", "l"));
  CHECK_FALSE(harness.submit(3, kList, "b"));
  CHECK_FALSE(harness.submit(4, kPut, "b", "m"));
  CHECK(harness.submit(5, kGet, "b", "n"));
  CHECK_FALSE(harness.submit(6, kList, "b"));
  CHECK(harness.complete(2).empty());
  CHECK(harness.complete(1) == Numbers{3});
  // Request 6 stays behind 4, which arrived earlier.
  CHECK(harness.complete(3) == Numbers{4});
  CHECK(harness.complete(4) == Numbers{6});
  CHECK(harness.submit(7, kGet, "b", "k"));
}

TEST_CASE("locks: a bucket operation conflicts with every request on that bucket") {
  Harness harness;
  CHECK(harness.submit(1, kGet, "b", "k"));
  CHECK_FALSE(harness.submit(2, kDrop, "b"));
  CHECK_FALSE(harness.submit(3, kGet, "b", "k"));
  CHECK_FALSE(harness.submit(4, kList, "b"));
  CHECK_FALSE(harness.submit(5, kGetBucket, "b"));
  CHECK_FALSE(harness.submit(6, kPut, "b", "l"));
  CHECK(harness.submit(7, kPut, "c", "l"));
  CHECK(harness.complete(1) == Numbers{2});
  CHECK(harness.complete(2) == Numbers{3, 4});
  CHECK(harness.complete(4).empty());
  CHECK(harness.complete(3) == Numbers{5});
  CHECK(harness.complete(5) == Numbers{6});
}

TEST_CASE("locks: bucket listings and bucket changes keep their order") {
  Harness harness;
  CHECK(harness.submit(1, kCreate, "b"));
  CHECK(harness.submit(2, kCreate, "c"));
  CHECK_FALSE(harness.submit(3, kListBuckets, ""));
  CHECK_FALSE(harness.submit(4, kDrop, "d"));
  CHECK_FALSE(harness.submit(5, kPut, "d", "k"));
  CHECK(harness.submit(6, kGetBucket, "e"));
  CHECK(harness.complete(1).empty());
  CHECK(harness.complete(2) == Numbers{3});
  CHECK(harness.complete(3) == Numbers{4});
  CHECK(harness.complete(4) == Numbers{5});
}

// Checks against the specification: a request waits if and only if it conflicts with an earlier
// unfinished one.
TEST_CASE("locks: random requests proceed exactly when no earlier request conflicts") {
  struct Request {
    Operation operation;
    std::string bucket, key;
    bool done = false;
  };
  const auto conflict = [](const Request& a, const Request& b) {
    const auto changes_table = [](Operation o) { return o == kCreate || o == kDrop; };
    const auto on_bucket = [&](Operation o) { return changes_table(o) || o == kGetBucket; };
    if (a.operation == kListBuckets || b.operation == kListBuckets) {
      return changes_table(a.operation) || changes_table(b.operation);
    }
    if (a.bucket != b.bucket) return false;
    if (on_bucket(a.operation) || on_bucket(b.operation)) return true;
    if (a.operation == kList || b.operation == kList) {
      return a.operation == kPut || b.operation == kPut;
    }
    return a.key == b.key && (a.operation == kPut || b.operation == kPut);
  };
  constexpr Operation kChoices[] = {kGet,  kGet,    kPut,       kPut,        kPut,
                                    kList, kCreate, kGetBucket, kListBuckets};
  uint64_t state = 1;
  const auto below = [&](uint64_t bound) {  // a linear congruential generator
    state = state * 6364136223846793005u + 1442695040888963407u;
    return (state >> 33) % bound;
  };
  Harness harness;
  std::vector<Request> requests;
  const auto check = [&] {
    for (size_t i = 0; i < requests.size(); ++i) {
      if (requests[i].done) continue;
      bool must_wait = false;
      for (size_t j = 0; j < i; ++j) {
        must_wait = must_wait || (!requests[j].done && conflict(requests[i], requests[j]));
      }
      REQUIRE(harness.running().contains(int(i)) == !must_wait);
    }
  };
  for (int round = 0; round < 3000; ++round) {
    // Phases of 200 rounds alternate between a balanced load and a growing backlog.
    if (below(100) < (round / 200 % 2 == 0 ? 50u : 58u)) {
      requests.push_back({kChoices[below(std::size(kChoices))], below(3) == 0 ? "b" : "c",
                          std::string(1, char('k' + below(4)))});
      harness.submit(int(requests.size() - 1), requests.back().operation, requests.back().bucket,
                     requests.back().key);
    } else if (!harness.running().empty()) {
      const auto at = std::next(harness.running().begin(), long(below(harness.running().size())));
      requests[size_t(at->first)].done = true;
      harness.complete(at->first);
    }
    check();
  }
  while (!harness.running().empty()) {
    requests[size_t(harness.running().begin()->first)].done = true;
    harness.complete(harness.running().begin()->first);
  }
  check();
  CHECK(requests.size() > 1000);  // about half of the rounds submit one
  CHECK(harness.locks().lock_count() == 0);
  CHECK(harness.locks().waiter_count() == 0);
}

}  // namespace lock_table_test
