#include "server/common/display_width.h"

#include <locale.h>
#include <wchar.h>

#include <cwchar>

namespace vordb::server {

size_t display_width(const std::string& text) {
  // Bucket names are UTF-8 regardless of the user's locale.
  static const locale_t kUtf8 = newlocale(LC_CTYPE_MASK, "C.UTF-8", nullptr);
  if (kUtf8 == locale_t()) return text.size();
  const locale_t previous = uselocale(kUtf8);
  size_t columns = 0;
  std::mbstate_t state{};
  for (size_t at = 0; at < text.size();) {
    wchar_t character = 0;
    const size_t bytes = std::mbrtowc(&character, text.data() + at, text.size() - at, &state);
    const bool is_valid = 0 < bytes && bytes <= text.size() - at;
    const int width = is_valid ? wcwidth(character) : -1;
    columns += width < 0 ? 1 : size_t(width);
    at += is_valid ? bytes : 1;
    if (!is_valid) state = {};
  }
  uselocale(previous);
  return columns;
}

}  // namespace vordb::server
