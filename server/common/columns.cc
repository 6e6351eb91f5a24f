#include "server/common/columns.h"

#include <locale.h>
#include <wchar.h>

#include <cwchar>

namespace vordb::server {

size_t columns_of(const std::string& text) {
  // Bucket names are UTF-8 regardless of the user's locale.
  static const locale_t kUtf8 = newlocale(LC_CTYPE_MASK, "C.UTF-8", nullptr);
  if (kUtf8 == locale_t()) return text.size();
  const locale_t before = uselocale(kUtf8);
  size_t columns = 0;
  std::mbstate_t state{};
  for (size_t at = 0; at < text.size();) {
    wchar_t letter = 0;
    const size_t bytes = std::mbrtowc(&letter, text.data() + at, text.size() - at, &state);
    const bool is_letter = 0 < bytes && bytes <= text.size() - at;
    const int wide = is_letter ? wcwidth(letter) : -1;
    columns += wide < 0 ? 1 : size_t(wide);
    at += is_letter ? bytes : 1;
    if (!is_letter) state = {};
  }
  uselocale(before);
  return columns;
}

}  // namespace vordb::server
