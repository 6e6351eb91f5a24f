#include "core/node/http/http_routes_admin.h"

#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "core/base/hex.h"
#include "core/base/host_port.h"
#include "core/node/access/secret_hash.h"
#include "core/node/http/http_routes_data.h"
#include "core/node/http/json.h"
#include "core/node/http/static_files.h"

namespace vordb {
namespace {

using Kind = ClusterChange::Kind;

HttpRoute bad_request(const std::string& message) {
  return immediate_response(http_error(400, "bad_request", message));
}

HttpRoute make_admin_route(AdminCall call) {
  HttpRoute routed;
  routed.admin = call;
  return routed;
}

HttpRoute make_change_route(Kind kind, std::string node) {
  HttpRoute routed = make_admin_route(AdminCall::kChangeCluster);
  routed.change.kind = kind;
  routed.change.node = std::move(node);
  return routed;
}

// Returns the value of a string field, or null if it is absent or has another type.
const std::string* string_field(JsonFieldParser& fields, std::string_view name) {
  const JsonFieldParser::Field* field = fields.find(name);
  return field && field->kind == JsonFieldParser::Kind::kString ? &field->text : nullptr;
}

HttpRoute route_join(HttpRequest& request) {
  JsonFieldParser fields({"seed_node"});
  if (const auto problem = fields.parse_strict(request.body)) return bad_request(*problem);
  const std::string* seed = string_field(fields, "seed_node");
  if (!seed) return bad_request("seed_node must be a string");
  if (!parse_seed(*seed)) {
    return bad_request(
        "seed_node must be host:port or name@host[:port], with IPv6 addresses in brackets");
  }
  return make_change_route(Kind::kJoin, *seed);
}

// Reads the members to which a change applies: one of `node_id`, `site` and, for a force, `keep`.
// Returns the problem, if any.
std::optional<std::string> parse_subject(JsonFieldParser& fields, bool is_optional,
                                         ClusterChange& change) {
  const JsonFieldParser::Field* keep = fields.find("keep");
  const int given =
      (fields.find("node_id") != nullptr) + (fields.find("site") != nullptr) + (keep != nullptr);
  if (given > 1) return "give only one of node_id, site and keep";
  if (keep) {
    if (change.kind != Kind::kForce || keep->kind != JsonFieldParser::Kind::kStringArray ||
        keep->strings.empty())
      return "keep applies only to force, and must be an array of member names";
    change.survivors = keep->strings;
  } else if (fields.find("site")) {
    const std::string* site = string_field(fields, "site");
    if (change.kind == Kind::kDown || change.kind == Kind::kReplace || !site || site->empty())
      return "site applies only to leave, remove and force, and must be the name of a site";
    change.site = *site;
  } else if (given == 1 || !is_optional) {
    const std::string* node = string_field(fields, "node_id");
    if (!node || node->empty()) return "node_id must be the name of a member";
    change.node = *node;
  }
  return std::nullopt;
}

std::optional<std::string> parse_accept_loss(JsonFieldParser& fields, ClusterChange& change) {
  const JsonFieldParser::Field* accept = fields.find("accept_loss");
  if (accept && accept->kind != JsonFieldParser::Kind::kBool)
    return "accept_loss must be true or false";
  change.accept_loss = accept && accept->integer != 0;
  return std::nullopt;
}

// Routes a membership change. Leave and force apply to this node by default.
HttpRoute route_change(Kind kind, HttpRequest& request) {
  JsonFieldParser fields({"node_id", "site", "keep", "accept_loss"});
  const bool defaults_to_self = kind == Kind::kLeave || kind == Kind::kForce;
  if (!defaults_to_self || !request.body.empty()) {
    if (const auto problem = fields.parse_strict(request.body)) return bad_request(*problem);
  }
  HttpRoute routed = make_change_route(kind, "");
  if (const auto problem = parse_subject(fields, defaults_to_self, routed.change))
    return bad_request(*problem);
  if (const auto problem = parse_accept_loss(fields, routed.change)) return bad_request(*problem);
  return routed;
}

struct ChangeName {
  const char* name;
  Kind kind;
  bool moves_partitions;  // moves partitions immediately, so /admin/plan supports it
};
constexpr ChangeName kChangeNames[] = {
    {"join", Kind::kJoin, true},       {"leave", Kind::kLeave, true},
    {"down", Kind::kDown, false},      {"remove", Kind::kRemove, true},
    {"replace", Kind::kReplace, true}, {"force", Kind::kForce, true}};

// A dry run of a membership change: {"change": "join", "node_id": name, "zone": name}.
HttpRoute route_plan(HttpRequest& request) {
  JsonFieldParser fields({"change", "node_id", "zone", "site", "keep"});
  if (const auto problem = fields.parse_strict(request.body)) return bad_request(*problem);
  const std::string* name = string_field(fields, "change");
  const std::string* node = string_field(fields, "node_id");
  const std::string* zone = string_field(fields, "zone");
  if (fields.find("zone") && !zone) return bad_request("zone must be a string");
  for (const ChangeName& each : kChangeNames) {
    if (!name || *name != each.name || !each.moves_partitions) continue;
    ClusterChange change{each.kind, 0, ""};
    if (each.kind != Kind::kJoin) {
      if (const auto problem = parse_subject(fields, /*is_optional=*/false, change))
        return bad_request(*problem);
    } else if (!node || node->empty()) {
      return bad_request("node_id must be the name of a node");
    } else if (const std::string* site = string_field(fields, "site");
               site || !fields.find("site")) {
      change.node = *node;
      change.site = site ? *site : "";
    } else {
      return bad_request("site must be a string");
    }
    HttpRoute routed = make_admin_route(AdminCall::kPlanChange);
    routed.plan = {each.kind, change.node, zone ? *zone : "", change.site, change.survivors};
    return routed;
  }
  return bad_request("change must be join, leave, remove, replace or force");
}

// The body is {"name": name, "grants": [grant, ...], "secret_sha256": hex}. Required fields are
// checked when the change is applied to the configuration.
HttpRoute route_user_change(UserChange::Kind kind, HttpRequest& request) {
  using Change = UserChange::Kind;
  std::vector<std::string_view> names = {"name"};
  if (kind == Change::kCreate || kind == Change::kGrant || kind == Change::kRevoke)
    names.emplace_back("grants");
  if (kind == Change::kCreate || kind == Change::kRotate) names.emplace_back("secret_sha256");
  JsonFieldParser fields(std::move(names));
  if (const auto problem = fields.parse_strict(request.body)) return bad_request(*problem);
  const std::string* name = string_field(fields, "name");
  if (!name) return bad_request("name must be a string");
  HttpRoute routed = make_change_route(Kind::kUser, "");
  UserChange& change = routed.change.user = {.kind = kind, .name = *name};
  if (fields.find("secret_sha256")) {
    const std::string* hex = string_field(fields, "secret_sha256");
    change.secret_hash = hex ? decode_hex(*hex).value_or("") : "";
    if (change.secret_hash.size() != kSecretHashBytes)
      return bad_request("secret_sha256 must be 64 hex digits");
    if (is_blank_secret_hash(change.secret_hash)) {
      return bad_request(
          "secret_sha256 is the hash of an empty secret; generate one with `vordb-cli secret`");
    }
  }
  const JsonFieldParser::Field* grants = fields.find("grants");
  if (!grants) return routed;
  if (grants->kind != JsonFieldParser::Kind::kStringArray)
    return bad_request("grants must be an array of strings");
  for (const std::string& text : grants->strings) {
    const absl::StatusOr<Grant> grant = parse_grant(text);
    if (!grant.ok()) return bad_request(std::string(grant.status().message()));
    change.grants.push_back(*grant);
  }
  return routed;
}

// Routes /admin/users/:verb.
HttpRoute route_users(HttpRequest& request) {
  using Change = UserChange::Kind;
  constexpr std::pair<const char*, Change> kVerbs[] = {{"create", Change::kCreate},
                                                       {"grant", Change::kGrant},
                                                       {"revoke", Change::kRevoke},
                                                       {"rotate", Change::kRotate},
                                                       {"finish-rotation", Change::kFinishRotation},
                                                       {"delete", Change::kDelete}};
  for (const auto& [verb, kind] : kVerbs) {
    if (request.target.segments.back() != verb) continue;
    return request.method == "POST" ? route_user_change(kind, request) : method_not_allowed("POST");
  }
  return route_not_found(request.target);
}

// Reads an optional integer field. Returns the problem, if any.
std::optional<std::string> parse_integer_field(JsonFieldParser& fields, const char* name,
                                               int64_t min, int64_t max,
                                               std::optional<uint64_t>& value) {
  const JsonFieldParser::Field* field = fields.find(name);
  if (!field) return std::nullopt;
  if (field->kind != JsonFieldParser::Kind::kInteger || field->integer < min ||
      field->integer > max)
    return absl::StrCat(name, " must be an integer from ", min, " to ", max);
  value = uint64_t(field->integer);
  return std::nullopt;
}

HttpRoute route_scrub(HttpRequest& request) {
  JsonFieldParser fields({"trust", "accept_loss"});
  HttpRoute routed = make_admin_route(AdminCall::kStartScrub);
  std::optional<std::string> problem =
      request.body.empty() ? std::nullopt : fields.parse_strict(request.body);
  if (!problem) problem = parse_accept_loss(fields, routed.change);
  if (problem) return bad_request(*problem);
  if (!fields.find("trust")) return routed;
  const std::string* node = string_field(fields, "trust");
  if (!node || node->empty()) return bad_request("trust must be the name of a member");
  if (!routed.change.accept_loss)
    return bad_request("trust overwrites all copies that differ from those of " + *node +
                       "; set accept_loss to proceed");
  routed.change.node = *node;
  return routed;
}

// Routes a command of kAdminPaths.
HttpRoute route_command(AdminCall call, HttpRequest& request) {
  if (call == AdminCall::kStartScrub) return route_scrub(request);
  HttpRoute routed = make_admin_route(call);
  const bool closes = call == AdminCall::kCloseClient;
  if (request.body.empty() && !closes) return routed;
  const char* const name = closes ? "id" : "threshold_ms";
  std::vector<std::string_view> names;
  if (closes || call == AdminCall::kResetSlowLog) names.emplace_back(name);
  JsonFieldParser fields(std::move(names));
  std::optional<std::string> problem = fields.parse_strict(request.body);
  if (!problem)
    problem = parse_integer_field(fields, name, 0, closes ? INT64_MAX : 86'400'000, routed.number);
  if (!problem && closes && !routed.number) problem = "id is required";
  return problem ? bad_request(*problem) : routed;
}

struct AdminPath {
  const char* first;
  const char* second;  // null for a single-segment path
  const char* method;
  AdminCall call;
};
constexpr AdminPath kAdminPaths[] = {
    {"status", nullptr, "GET", AdminCall::kStatus},
    {"readyz", nullptr, "GET", AdminCall::kReadiness},
    {"metrics", nullptr, "GET", AdminCall::kMetrics},
    {"admin", "health", "GET", AdminCall::kHealth},
    {"admin", "members", "GET", AdminCall::kListMembers},
    {"admin", "ring", "GET", AdminCall::kRingStatus},
    {"admin", "handoff", "GET", AdminCall::kHandoffStatus},
    {"admin", "repair", "GET", AdminCall::kRepairStatus},
    {"admin", "users", "GET", AdminCall::kListUsers},
    {"admin", "scrub", "GET", AdminCall::kScrubStatus},
    {"admin", "usage", "GET", AdminCall::kUsage},
    {"admin", "slowlog", "GET", AdminCall::kSlowLog},
    {"admin", "hot-keys", "GET", AdminCall::kHotKeys},
    {"admin", "clients", "GET", AdminCall::kListClients},
    {"admin", "slow-clients", "GET", AdminCall::kSlowClients},
    {"admin", "largest-keys", "GET", AdminCall::kLargestKeys},
    {"admin", "compaction", "GET", AdminCall::kCompactionStatus},
    {"admin", "reset-slowlog", "POST", AdminCall::kResetSlowLog},
    {"admin", "close-client", "POST", AdminCall::kCloseClient},
    {"admin", "find-largest-keys", "POST", AdminCall::kFindLargestKeys},
    {"admin", "compact", "POST", AdminCall::kCompact},
    {"admin", "full-sync", "POST", AdminCall::kStartScrub},
    {"admin", "keep-recording", "POST", AdminCall::kSaveRecording}};

}  // namespace

HttpRoute route_readiness(const HttpRequest& request) {
  HttpRoute routed = make_admin_route(AdminCall::kReadiness);
  if (const std::string* text = request.target.parameter("max_lag_seconds")) {
    uint32_t seconds = 0;
    if (!absl::SimpleAtoi(*text, &seconds))
      return bad_request("max_lag_seconds must be a non-negative integer");
    routed.max_lag_ms = uint64_t{seconds} * 1000;
  }
  if (const std::string* text = request.target.parameter("draining_status")) {
    if (*text != "404" && *text != "503") return bad_request("draining_status must be 404 or 503");
    routed.draining_status = *text == "404" ? 404 : 503;
  }
  return routed;
}

HttpRoute route_update_bucket(const std::string& name, HttpRequest& request) {
  JsonFieldParser fields(
      {"write_quorum", "read_quorum", "consistency", "ttl_seconds", "accept_loss"});
  HttpRoute routed = make_admin_route(AdminCall::kUpdateBucket);
  routed.action = "update_bucket";
  routed.change.kind = Kind::kBucket;
  BucketUpdate& update = routed.change.bucket = {.name = name};
  std::optional<uint64_t> w, r;
  std::optional<std::string> problem = fields.parse_strict(request.body);
  if (!problem) problem = parse_integer_field(fields, "write_quorum", 1, 9, w);
  if (!problem) problem = parse_integer_field(fields, "read_quorum", 1, 9, r);
  if (!problem)
    problem = parse_integer_field(fields, "ttl_seconds", 0, 3'153'600'000, update.ttl_seconds);
  if (!problem) problem = parse_accept_loss(fields, routed.change);
  if (problem) return bad_request(*problem);
  update.write_quorum = uint8_t(w.value_or(0));
  update.read_quorum = uint8_t(r.value_or(0));
  if (fields.find("consistency")) {
    const std::string* text = string_field(fields, "consistency");
    const Consistency* level = text ? find_consistency(*text) : nullptr;
    if (!level)
      return bad_request("consistency " + must_be_one_of(consistency_names()) +
                         (text ? not_value(*text) : ""));
    if (!try_apply_level(*level, update))
      return bad_request("consistency must agree with write_quorum and read_quorum");
  } else if (!w && !r && !update.ttl_seconds) {
    return bad_request(
        "give at least one of write_quorum, read_quorum, consistency and ttl_seconds");
  }
  return routed;
}

// The switch has no default, so the compiler flags a new call that has no permission assigned.
Permission required_permission(AdminCall call) {
  switch (call) {
    case AdminCall::kReadiness:
    case AdminCall::kHealthProbe:
      return Permission::kNone;
    case AdminCall::kStatus:
    case AdminCall::kMetrics:
    case AdminCall::kHealth:
    case AdminCall::kStaticFile:
    case AdminCall::kListMembers:
    case AdminCall::kRingStatus:
    case AdminCall::kHandoffStatus:
    case AdminCall::kRepairStatus:
    case AdminCall::kScrubStatus:
    case AdminCall::kUsage:
    case AdminCall::kSlowLog:
    case AdminCall::kHotKeys:
    case AdminCall::kSlowClients:
    case AdminCall::kListClients:
    case AdminCall::kLargestKeys:
    case AdminCall::kFindLargestKeys:
    case AdminCall::kCompactionStatus:
    case AdminCall::kPlanChange:
      return Permission::kMonitor;
    case AdminCall::kUpdateBucket:
      return Permission::kBuckets;
    case AdminCall::kResetSlowLog:
    case AdminCall::kCloseClient:
    case AdminCall::kCompact:
    case AdminCall::kListUsers:
    case AdminCall::kStartScrub:
    case AdminCall::kSaveRecording:
    case AdminCall::kChangeCluster:
      break;
  }
  return Permission::kAdmin;
}

HttpRoute route_not_found(const HttpTarget& target) {
  const std::string path = absl::StrJoin(target.segments, "/").substr(0, 64);
  return immediate_response(http_error(
      404, "not_found",
      absl::StrCat(
          "no such route: /", absl::CHexEscape(path),
          "; keys are under /kv, /set, /counter and /bucket, and the web console is at /console")));
}

HttpRoute method_not_allowed(const std::string& allow) {
  HttpResponse response = http_error(405, "method_not_allowed", "method not allowed; use " + allow);
  response.allow = allow;
  return immediate_response(std::move(response));
}

HttpRoute route_admin(HttpRequest& request) {
  const std::vector<std::string>& path = request.target.segments;
  if (path.size() == 1 && path[0] == "healthz") {
    if (request.method != "GET") return method_not_allowed("GET");
    HttpResponse alive;
    alive.body = R"({"status":"alive"})";
    return immediate_response(std::move(alive));
  }
  if (path.size() == 1 && is_static_file(path[0]))
    return request.method == "GET" ? make_admin_route(AdminCall::kStaticFile)
                                   : method_not_allowed("GET");
  for (const AdminPath& each : kAdminPaths) {
    if (path.size() != (each.second == nullptr ? 1u : 2u) || path[0] != each.first) continue;
    if (each.second != nullptr && path[1] != each.second) continue;
    if (request.method != each.method) return method_not_allowed(each.method);
    if (request.method == "POST") return route_command(each.call, request);
    return each.call == AdminCall::kReadiness ? route_readiness(request)
                                              : make_admin_route(each.call);
  }
  if (path.size() == 3 && path[0] == "admin" && path[1] == "users") return route_users(request);
  if (path.size() != 2 || path[0] != "admin") return route_not_found(request.target);
  if (path[1] == "drain" || path[1] == "resume") {
    if (request.method != "POST") return method_not_allowed("POST");
    HttpRoute routed = route_command(AdminCall::kChangeCluster, request);
    routed.change.kind = path[1] == "drain" ? Kind::kStop : Kind::kResume;
    return routed;
  }
  if (path[1] == "plan")
    return request.method == "POST" ? route_plan(request) : method_not_allowed("POST");
  for (const ChangeName& each : kChangeNames) {
    if (path[1] != each.name) continue;
    if (request.method != "POST") return method_not_allowed("POST");
    return each.kind == Kind::kJoin ? route_join(request) : route_change(each.kind, request);
  }
  return route_not_found(request.target);
}

}  // namespace vordb
