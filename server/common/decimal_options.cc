#include "server/common/decimal_options.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <string>

namespace vordb::server {
namespace {

std::string normalize_decimal(std::string& text) {
  const bool digits = !text.empty() && text.find_first_not_of("0123456789") == std::string::npos;
  if (!digits) return "must be a non-negative decimal integer, got " + text;
  text.erase(0, std::min(text.find_first_not_of('0'), text.size() - 1));
  return "";
}

}  // namespace

void require_decimal(CLI::App& app) {
  for (CLI::Option* option : app.get_options()) {
    const std::string type = option->get_type_name();
    if (type.starts_with("INT") || type.starts_with("UINT"))
      option->transform(CLI::Validator(normalize_decimal, ""));
  }
  for (CLI::App* command : app.get_subcommands({})) require_decimal(*command);
}

}  // namespace vordb::server
