#include "server/cli/text_table.h"

#include <algorithm>

#include "core/base/assert.h"
#include "server/common/display_width.h"
#include "server/common/printable.h"

namespace vordb::server {
namespace {

void append_cell(std::string& line, const std::string& cell, size_t width, bool right, bool last) {
  const std::string padding(width - display_width(cell), ' ');
  if (right) line += padding;
  line += cell;
  if (!right && !last) line += padding;
  if (!last) line += "  ";
}

}  // namespace

TextTable::TextTable(std::vector<std::string> titles) : titles_(std::move(titles)) {
  for (std::string& title : titles_) {
    right_aligned_.push_back(title.starts_with('>'));
    if (right_aligned_.back()) title.erase(0, 1);
    title = printable(title);
  }
}

void TextTable::add(std::vector<std::string> cells) {
  VORDB_ASSERT(cells.size() == titles_.size(), "a row must have one cell per column");
  for (std::string& cell : cells) cell = printable(cell);
  rows_.push_back(std::move(cells));
}

std::string TextTable::to_string() const {
  std::vector<size_t> widths;
  for (size_t i = 0; i < titles_.size(); ++i) {
    size_t widest = display_width(titles_[i]);
    for (const auto& row : rows_) widest = std::max(widest, display_width(row[i]));
    widths.push_back(widest);
  }
  std::string text;
  const auto append_row = [&](const std::vector<std::string>& cells) {
    for (size_t i = 0; i < cells.size(); ++i) {
      append_cell(text, cells[i], widths[i], right_aligned_[i], i + 1 == cells.size());
    }
    text += '\n';
  };
  append_row(titles_);
  std::vector<std::string> separator;
  separator.reserve(widths.size());
  for (const size_t width : widths) separator.emplace_back(width, '-');
  append_row(separator);
  for (const auto& row : rows_) append_row(row);
  return text;
}

}  // namespace vordb::server
