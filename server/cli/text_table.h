// Formats rows as a plain-text table: a header, a separator line, and columns padded to their
// widest cell.
#pragma once

#include <string>
#include <vector>

namespace vordb::server {

class TextTable {
 public:
  // A leading ">" in a title right-aligns the column and is not printed.
  explicit TextTable(std::vector<std::string> titles);

  // Appends a row, which must have one cell per column. Control characters are escaped.
  void add(std::vector<std::string> cells);

  bool empty() const { return rows_.empty(); }
  std::string to_string() const;

 private:
  std::vector<std::string> titles_;
  std::vector<bool> right_aligned_;
  std::vector<std::vector<std::string>> rows_;
};

}  // namespace vordb::server
