// Keeps the parsed form of a string that is stored next to it, so that the string is parsed once.
// The memo survives a move of both. It is not state: copies, hashes and checkpoints omit it.
#pragma once

#include <memory>
#include <string_view>

#include "core/base/fingerprint.h"

namespace vordb {

class ParseMemo {
 public:
  static constexpr bool kIsScratch = true;

  ParseMemo() = default;
  ParseMemo(const ParseMemo&) {}
  ParseMemo(ParseMemo&&) = default;
  // NOLINTNEXTLINE(bugprone-unhandled-self-assignment): an empty memo is always valid
  ParseMemo& operator=(const ParseMemo&) { return *this = ParseMemo(); }
  ParseMemo& operator=(ParseMemo&&) = default;
  ~ParseMemo() = default;

  // Returns `Parsed(text)`, which may refer into `text`. All calls must use the same type, and the
  // string must not be modified in place between them.
  template <typename Parsed>
  const Parsed& parse(std::string_view text) const {
    if (!parsed_ || text.data() != text_.data() || text.size() != text_.size()) {
      parsed_ = std::make_shared<const Parsed>(text);
      text_ = text;
    }
    return *static_cast<const Parsed*>(parsed_.get());
  }

  void add_to(Fingerprint&) const {}
  bool operator==(const ParseMemo&) const { return true; }

 private:
  mutable std::shared_ptr<const void> parsed_;
  mutable std::string_view text_;
};

}  // namespace vordb
