#include "sim/replay/signature.h"

#include <algorithm>
#include <vector>

#include "sim/machine/trace.h"

namespace vordb::sim {

namespace {

constexpr std::string_view kAssertionMarker = ": assertion failed: ";

bool is_digit(char c) { return '0' <= c && c <= '9'; }

// Splits `text` at whitespace. Quoted text stays in one word.
std::vector<std::string_view> words_of(std::string_view text) {
  std::vector<std::string_view> words;
  for (size_t pos = 0; pos < text.size();) {
    if (uint8_t(text[pos]) <= ' ') {
      ++pos;
      continue;
    }
    size_t end = pos;
    if (text[pos] == '\'' || text[pos] == '"') {
      const size_t close = text.find(text[pos], pos + 1);
      if (close != std::string_view::npos) end = close + 1;
    }
    while (end < text.size() && uint8_t(text[end]) > ' ') ++end;
    words.push_back(text.substr(pos, end - pos));
    pos = end;
  }
  return words;
}

bool is_placeholder(std::string_view word) { return word.starts_with('#'); }

std::string placeholder_for(std::string_view word) {
  const char last = word.back();
  return last == ',' || last == ':' || last == ';' || last == ')' ? std::string("#") + last : "#";
}

std::string make_signature(const char* word, std::string_view text) {
  static constexpr char kDigits[] = "0123456789abcdef";
  const uint64_t digest = digest_of(text);
  std::string result = word;
  result += '-';
  for (int shift = 60; shift >= 32; shift -= 4) result += kDigits[digest >> shift & 15];
  return result;
}

}  // namespace

std::string normalize_failure_text(std::string_view text) {
  std::vector<std::string> kept;
  bool after_bucket = false;
  for (const std::string_view word : words_of(text)) {
    const bool quoted = word[0] == '\'' || word[0] == '"';
    const bool varies = after_bucket || quoted || std::any_of(word.begin(), word.end(), is_digit);
    after_bucket = word == "bucket";
    if (!varies) {
      kept.emplace_back(word);
      continue;
    }
    if (kept.size() >= 2 && kept.back() == "and" && is_placeholder(kept[kept.size() - 2]))
      kept.pop_back();
    if (!kept.empty() && is_placeholder(kept.back())) kept.pop_back();
    kept.push_back(placeholder_for(word));
  }
  std::string result;
  for (const std::string& word : kept) result += (result.empty() ? "" : " ") + word;
  return result;
}

std::string violation_signature(Property property, std::string_view text) {
  return make_signature(to_string(property), normalize_failure_text(text));
}

std::string abort_reason(std::string_view stderr_text) {
  while (!stderr_text.empty()) {
    const size_t end = std::min(stderr_text.find('\n'), stderr_text.size());
    const std::string_view line = stderr_text.substr(0, end);
    stderr_text.remove_prefix(std::min(end + 1, stderr_text.size()));
    if (const size_t marker_pos = line.find(kAssertionMarker);
        marker_pos != std::string_view::npos) {
      std::string_view file = line.substr(0, marker_pos);
      file = file.substr(0, file.rfind(':'));
      file = file.substr(file.rfind('/') + 1);
      return std::string(file) + std::string(line.substr(marker_pos));
    }
    for (const std::string_view mark : {"ERROR: ", "runtime error: ", "terminate called "}) {
      if (const size_t pos = line.find(mark); pos != std::string_view::npos)
        return std::string(line.substr(pos));
    }
  }
  return "";
}

std::string abort_signature(std::string_view stderr_text, std::string_view exit_description) {
  const std::string reason = abort_reason(stderr_text);
  return make_signature("abort", normalize_failure_text(reason.empty() ? exit_description
                                                                       : std::string_view(reason)));
}

}  // namespace vordb::sim
