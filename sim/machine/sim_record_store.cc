#include "sim/machine/sim_record_store.h"

#include "core/base/assert.h"
#include "core/base/fingerprint.h"

namespace vordb::sim {

namespace {

// ReadRequest::limit_bytes counts keys and values.
uint64_t bytes_of(const vordb::Record& record) { return record.key.size() + record.value.size(); }

ReadResult checksum_error(Family family) {
  ReadResult result;
  result.status =
      absl::DataLossError("column family " + std::to_string(family) + ": checksum mismatch");
  return result;
}

}  // namespace

SimRecordStore::SimRecordStore(uint16_t family_count) {
  VORDB_ASSERT(family_count >= 1, "at least the meta family is required");
  for (uint16_t i = 0; i < family_count; ++i) families_.push_back(std::make_shared<RecordSet>());
}

void SimRecordStore::apply(const Batch::Write& write, std::vector<Undo>* undo) {
  RecordSet& family = mutable_family(write.family);
  switch (write.kind) {
    case Batch::Kind::kPut:
      put(write.family,
          std::make_shared<const SimRecord>(
              SimRecord{std::string(write.key), std::string(write.value)}),
          undo);
      return;
    case Batch::Kind::kDelete:
      if (auto at = family.find(write.key); at != family.end()) erase(write.family, at, undo);
      return;
    case Batch::Kind::kDeleteRange:
      if (write.key >= write.value) return;
      for (auto at = family.lower_bound(write.key);
           at != family.end() && std::string_view((*at)->key) < write.value;
           at = family.lower_bound(write.key)) {
        erase(write.family, at, undo);
      }
      return;
  }
}

void SimRecordStore::undo(const std::vector<Undo>& undo) {
  VORDB_ASSERT(group_count_ > 0, "no group to roll back");
  --group_count_;
  for (auto step = undo.rbegin(); step != undo.rend(); ++step) {
    RecordSet& family = mutable_family(step->family);
    if (step->before) {
      put(step->family, step->before, nullptr);
    } else if (auto at = family.find(step->key); at != family.end()) {
      erase(step->family, at, nullptr);
    }
  }
}

ReadResult SimRecordStore::read(const ReadRequest& request) const {
  const RecordSet& records = family(request.family);
  ReadResult result;
  if (request.is_point()) {
    const auto at = records.find(request.begin);
    if (at == records.end()) return result;
    if ((*at)->corruption == RecordCorruption::kDetectable) return checksum_error(request.family);
    result.records.push_back(vordb::Record{(*at)->key, (*at)->value});
    return result;
  }
  uint64_t bytes = 0;
  if (request.begin >= request.end) return result;
  for (auto first = records.lower_bound(request.begin), last = records.lower_bound(request.end);
       first != last;) {
    const auto at = request.is_reverse ? --last : first++;
    if (result.records.size() >= request.limit_records || bytes >= request.limit_bytes) {
      result.more = true;
      break;
    }
    if ((*at)->corruption == RecordCorruption::kDetectable) return checksum_error(request.family);
    result.records.push_back(vordb::Record{(*at)->key, (*at)->value});
    bytes += bytes_of(result.records.back());
  }
  return result;
}

const SimRecord* SimRecordStore::find(vordb::Family family, std::string_view key) const {
  const RecordSet& records = this->family(family);
  const auto at = records.find(key);
  return at == records.end() ? nullptr : at->get();
}

void SimRecordStore::set(vordb::Family family, SimRecord record) {
  mutable_family(family);
  put(family, std::make_shared<const SimRecord>(std::move(record)), nullptr);
}

const SimRecordStore::RecordSet& SimRecordStore::family(vordb::Family family) const {
  VORDB_ASSERT(family < families_.size(), "column family is out of range");
  return *families_[family];
}

uint64_t SimRecordStore::size() const {
  uint64_t size = 0;
  for (const auto& family : families_) size += family->size();
  return size;
}

// Copies the family first if it is shared.
SimRecordStore::RecordSet& SimRecordStore::mutable_family(vordb::Family family) {
  VORDB_ASSERT(family < families_.size(), "column family is out of range");
  std::shared_ptr<RecordSet>& records = families_[family];
  if (records.use_count() > 1) records = std::make_shared<RecordSet>(*records);
  return *records;
}

void SimRecordStore::update_digest(vordb::Family family, const SimRecord& record, uint64_t times) {
  Fingerprint fingerprint;
  fingerprint.add(family);
  fingerprint.add(record.key);
  fingerprint.add(record.value);
  fingerprint.add(uint8_t(record.corruption));
  bytes_ += (record.key.size() + record.value.size()) * times;
  digest_.first += fingerprint.digest().first * times;
  digest_.second += fingerprint.digest().second * times;
}

void SimRecordStore::put(vordb::Family family, RecordPtr record, std::vector<Undo>* undo) {
  RecordSet& records = *families_[family];
  auto at = records.lower_bound(record);
  const bool found = at != records.end() && (*at)->key == record->key;
  if (undo) undo->push_back({family, record->key, found ? *at : nullptr});
  if (found) {
    update_digest(family, **at, uint64_t(-1));
    at = records.erase(at);
  }
  update_digest(family, *record, 1);
  records.insert(at, std::move(record));
}

void SimRecordStore::erase(vordb::Family family, RecordSet::iterator at, std::vector<Undo>* undo) {
  update_digest(family, **at, uint64_t(-1));
  if (undo) undo->push_back({family, (*at)->key, *at});
  families_[family]->erase(at);
}

}  // namespace vordb::sim
