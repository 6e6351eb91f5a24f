#include "io/rocks/rocks_family_set.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "core/base/assert.h"
#include "io/rocks/corruption_listener.h"
#include "rocksdb/db.h"
#include "rocksdb/options.h"

namespace vordb::io {

namespace {

// This key exists while families are being recreated.
constexpr char kRecreatingKey[] = "renewing";

std::string family_name(Family family) {
  return family == kMetaFamily ? "meta" : absl::StrCat(kDataFamilyPrefix, family);
}

std::optional<Family> family_of(const std::string& name) {
  if (name == family_name(kMetaFamily)) return kMetaFamily;
  const size_t prefix = std::string_view(kDataFamilyPrefix).size();
  uint32_t number = 0;
  const bool is_data =
      name.starts_with(kDataFamilyPrefix) && absl::SimpleAtoi(name.substr(prefix), &number);
  if (!is_data || number == 0 || number > UINT16_MAX) return std::nullopt;
  return Family(number);
}

rocksdb::WriteOptions synced() {
  rocksdb::WriteOptions options;
  options.sync = true;
  return options;
}

}  // namespace

RocksFamilySet::RocksFamilySet(rocksdb::DB& db, const std::vector<Handle*>& handles,
                               uint16_t data_families, const rocksdb::ColumnFamilyOptions& options,
                               std::shared_ptr<CorruptionListener> listener)
    : db_(db),
      listener_(std::move(listener)),
      options_(std::make_unique<const rocksdb::ColumnFamilyOptions>(options)) {
  raise_expected_count(data_families);
  for (Handle* handle : handles) {
    if (handle->GetName() == rocksdb::kDefaultColumnFamilyName) {
      default_family_ = handle;
      continue;
    }
    const std::optional<Family> family = family_of(handle->GetName());
    if (!family) {
      has_unknown_family_ = true;
      replaced_handles_.push_back(handle);
      continue;
    }
    raise_expected_count(*family);
    handles_[*family] = handle;
  }
}

RocksFamilySet::~RocksFamilySet() {
  const auto close = [this](Handle* handle) {
    if (handle) db_.DestroyColumnFamilyHandle(handle).PermitUncheckedError();
  };
  for (const std::atomic<Handle*>& handle : handles_) close(handle);
  for (Handle* handle : replaced_handles_) close(handle);
  close(default_family_);
}

void RocksFamilySet::raise_expected_count(uint16_t data_families) {
  while (size() <= data_families) handles_.emplace_back(nullptr);
}

bool RocksFamilySet::is_complete() const {
  return std::all_of(handles_.begin(), handles_.end(),
                     [](const std::atomic<Handle*>& handle) { return handle != nullptr; });
}

rocksdb::Status RocksFamilySet::create_missing() {
  for (size_t index = 0; index < size(); ++index) {
    const auto family = Family(index);
    if (handles_[family]) continue;
    Handle* created = nullptr;
    rocksdb::Status status = db_.CreateColumnFamily(*options_, family_name(family), &created);
    if (!status.ok()) return status;
    handles_[family] = created;
  }
  return db_.Delete(synced(), default_family_, kRecreatingKey);
}

RocksFamilySet::Handle* RocksFamilySet::at(Family family) const {
  VORDB_ASSERT(family < handles_.size(), "column family number out of range");
  return handles_[family].load(std::memory_order_acquire);
}

rocksdb::Status RocksFamilySet::recreate(const std::vector<Family>& families) {
  rocksdb::Status status = db_.Put(synced(), default_family_, kRecreatingKey, "");
  for (const Family family : families) {
    Handle* const old = at(family);
    Handle* created = nullptr;
    if (status.ok()) status = db_.DropColumnFamily(old);
    if (status.ok()) status = db_.CreateColumnFamily(*options_, family_name(family), &created);
    if (!status.ok()) return status;
    handles_[family].store(created, std::memory_order_release);
    replaced_handles_.push_back(old);
  }
  listener_->clear();
  return db_.Delete(synced(), default_family_, kRecreatingKey);
}

bool RocksFamilySet::was_recreate_interrupted() const {
  std::string value;
  return db_.Get({}, default_family_, kRecreatingKey, &value).ok();
}

bool RocksFamilySet::has_found_corruption() const { return listener_->has_corruption(); }

bool RocksFamilySet::has_corruption() {
  if (!has_found_corruption()) return false;
  if (listener_->mark_handled()) return true;
  for (size_t index = kMetaFamily + 1; index < size(); ++index)
    db_.SetOptions(at(Family(index)), {{"disable_auto_compactions", "true"}})
        .PermitUncheckedError();
  return true;
}

}  // namespace vordb::io
