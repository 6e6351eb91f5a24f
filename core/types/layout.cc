#include "core/types/layout.h"

#include "core/base/big_endian.h"
#include "core/storage/record_keys.h"

namespace vordb::types {

std::string_view member_of(std::string_view subkey) {
  if (!crdt::is_hashed_member(subkey)) return subkey;
  return subkey.substr(
      0, crdt::kMemberPrefixBytes + read_big_endian<uint32_t>(subkey.substr(crdt::kPositionBytes)));
}

std::string page_end_after(std::string_view subkey) {
  return crdt::is_hashed_member(subkey)
             ? vnode::prefix_end(std::string(subkey.substr(0, crdt::kPositionBytes)))
             : std::string(subkey) + '\0';
}

// The first page starts at the tag of the type, or at the tag and the hash 0.
bool is_later_page(std::string_view begin) {
  return begin.find_first_not_of('\0', 1) != std::string_view::npos;
}

}  // namespace vordb::types
