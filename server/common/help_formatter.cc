#include "server/common/help_formatter.h"

#include <CLI/CLI.hpp>
#include <memory>
#include <string>

#include "absl/strings/str_replace.h"

namespace vordb::server {
namespace {

class HelpFormatter : public CLI::Formatter {
 public:
  std::string make_option_desc(const CLI::Option* option) const override {
    constexpr size_t kColumns = 100;
    std::string text = option->get_description();
    if (text.contains('\n')) return text;  // formatted by hand
    const size_t width = kColumns - get_column_width();
    for (size_t start = 0; text.size() - start > width;) {
      const size_t space = text.rfind(' ', start + width);
      if (space == std::string::npos || space < start) break;
      text[space] = '\n';
      start = space + 1;
    }
    return text;
  }

  // A range check repeats the type of its option.
  std::string make_option_opts(const CLI::Option* option) const override {
    return absl::StrReplaceAll(Formatter::make_option_opts(option),
                               {{":INT in", " in"}, {":UINT in", " in"}, {":FLOAT in", " in"}});
  }
};

}  // namespace

void set_help_formatter(CLI::App& app) { app.formatter(std::make_shared<HelpFormatter>()); }

}  // namespace vordb::server
