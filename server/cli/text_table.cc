#include "server/cli/text_table.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>

#include "core/base/assert.h"
#include "core/base/utf8.h"
#include "server/common/columns.h"

namespace vordb::server {
namespace {

void append_cell(std::string& line, const std::string& cell, size_t columns, bool right,
                 bool last) {
  const std::string padding(columns - columns_of(cell), ' ');
  if (right) line += padding;
  line += cell;
  if (!right && !last) line += padding;
  if (!last) line += "  ";
}

// Appends the non-ASCII character or invalid byte that `text` starts with. Returns its length.
size_t append_non_ascii(std::string_view text, std::string& out) {
  const auto lead = uint8_t(text.front());
  const std::string_view bytes = text.substr(0, size_t(std::countl_one(lead)));
  if (!is_utf8(bytes)) {
    out += fmt::format("\\x{:02x}", lead);
    return 1;
  }
  uint32_t code = lead & (0x7fu >> bytes.size());
  for (const char next : bytes.substr(1)) code = code << 6 | (uint8_t(next) & 0x3fu);
  // 8-bit controls; line separators and bidirectional overrides; bidirectional isolates.
  const bool is_control =
      code <= 0x9f || (code >= 0x2028 && code <= 0x202e) || (code >= 0x2066 && code <= 0x2069);
  out += is_control ? fmt::format("\\u{:04x}", code) : std::string(bytes);
  return bytes.size();
}

}  // namespace

std::string printable(const std::string& text) {
  std::string out;
  for (size_t at = 0; at < text.size(); ++at) {
    const char c = text[at];
    if (uint8_t(c) >= 0x80) {
      at += append_non_ascii(std::string_view(text).substr(at), out) - 1;
    } else if (c == '\n') {
      out += "\\n";
    } else if (c == '\t') {
      out += "\\t";
    } else if (c == '\r') {
      out += "\\r";
    } else if (static_cast<unsigned char>(c) < 0x20 || c == 0x7f) {
      out += fmt::format("\\x{:02x}", static_cast<unsigned char>(c));
    } else {
      out += c;
    }
  }
  return out;
}

TextTable::TextTable(std::vector<std::string> titles) : titles_(std::move(titles)) {
  for (std::string& title : titles_) {
    right_.push_back(title.starts_with('>'));
    if (right_.back()) title.erase(0, 1);
    title = printable(title);
  }
}

void TextTable::add(std::vector<std::string> cells) {
  VORDB_ASSERT(cells.size() == titles_.size(), "a row has a cell for each column");
  for (std::string& cell : cells) cell = printable(cell);
  rows_.push_back(std::move(cells));
}

std::string TextTable::to_string() const {
  std::vector<size_t> columns;
  for (size_t i = 0; i < titles_.size(); ++i) {
    size_t widest = columns_of(titles_[i]);
    for (const auto& row : rows_) widest = std::max(widest, columns_of(row[i]));
    columns.push_back(widest);
  }
  std::string text;
  const auto append_row = [&](const std::vector<std::string>& cells) {
    for (size_t i = 0; i < cells.size(); ++i) {
      append_cell(text, cells[i], columns[i], right_[i], i + 1 == cells.size());
    }
    text += '\n';
  };
  append_row(titles_);
  std::vector<std::string> rule;
  for (const size_t column : columns) rule.emplace_back(column, '-');
  append_row(rule);
  for (const auto& row : rows_) append_row(row);
  return text;
}

}  // namespace vordb::server
