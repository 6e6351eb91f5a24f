#include "core/redis/database_choice.h"

#include <optional>
#include <utility>

#include "core/api/redis_database.h"
#include "core/cluster/access/authorization.h"
#include "core/types/redis/data/number_text.h"

namespace vordb::redis {

DatabaseChoice choose_database(const SessionHost& host, std::string_view argument) {
  const std::optional<int64_t> number = parse_integer(argument);
  if (number && (*number < 0 || *number >= kDatabaseCount))
    return {.error = "ERR DB index is out of range"};
  std::string name = number ? database_name(int(*number)) : std::string(argument);
  if (database_number(name) >= 0) return {std::move(name)};
  const Configuration& configuration = host.configuration();
  if (configuration.epoch == 0)
    return {.error = "LOADING the node is still joining its cluster; retry later"};
  const Bucket* bucket = configuration.bucket(name);
  if (bucket && bucket->is_redis() && can_see_bucket(configuration, host.user(), name))
    return {std::move(name)};
  return {.error =
              "ERR value is not an integer or the name of a bucket of type redis; create one with "
              "`vordb-cli bucket create NAME --type redis`"};
}

}  // namespace vordb::redis
