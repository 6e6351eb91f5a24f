// The vordb-cli commands for registers, sets, counters and key listing.
#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <charconv>
#include <memory>
#include <optional>
#include <ostream>

#include "core/wire/request_body.h"
#include "server/cli/cli.h"
#include "server/cli/cli_json.h"
#include "server/cli/text_table.h"
#include "server/common/parse_arguments.h"
#include "server/common/printable.h"

namespace vordb::server {
namespace {

// The arguments of all key commands. Each command uses a subset.
struct KeyArguments {
  std::string bucket;
  std::string key;
  std::string value;
  std::string element;
  std::vector<std::string> elements;
  std::string amount = "1";
  std::string context;
  std::string token;
  uint32_t w = 0;
  uint32_t r = 0;
  uint32_t limit = 0;
  std::optional<std::string> after;
};

std::string check_base64(const std::string& text) {
  std::string ignored;
  return from_base64(text, &ignored)
             ? ""
             : "is not valid base64; pass the value exactly as vordb-cli printed it";
}

// Returns 0 unless `text` is in [1, 2^63-1]. CLI11 would clamp larger numbers to 2^63-1.
int64_t parse_amount(const std::string& text) {
  int64_t amount = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), amount);
  return error == std::errc() && end == text.data() + text.size() && amount > 0 ? amount : 0;
}

std::string check_amount(const std::string& text) {
  return parse_amount(text) > 0 ? "" : "must be an integer from 1 to 9223372036854775807";
}

std::string check_token(const std::string& text) {
  return text.size() <= 64 ? reject_empty(text) : "must be at most 64 bytes long";
}

// Declares an argument or option for each field of the operation's request message.
template <typename Body>
void declare_fields(CLI::App* command, KeyArguments& arguments, const Body* body) {
  command->add_option("key", arguments.key, "Key")->required();
  if constexpr (requires { body->value(); })
    command->add_option("value", arguments.value, "Value, or - for standard input")->required();
  if constexpr (requires { body->elements(); }) {
    // Reads the raw results, because CLI11 2.4 converts `{} %%` to a list with one element.
    const auto store = [command, &arguments](const std::vector<std::string>&) {
      arguments.elements = command->get_option("element")->results();
    };
    command
        ->add_option_function<std::vector<std::string>>("element", store, "Elements, at most 1,000")
        ->required()
        ->expected(1, 1000);
  } else if constexpr (requires { body->element(); }) {
    command->add_option("element", arguments.element, "Element, or - for standard input")
        ->required();
  }
  if constexpr (requires { body->amount(); }) {
    command->add_option("amount", arguments.amount, "Amount")
        ->check(CLI::Validator(check_amount, ""))
        ->capture_default_str();
  }
  command
      ->add_option("--bucket", arguments.bucket,
                   "Use this bucket instead of the type's default bucket")
      ->check(reject_empty);
  command
      ->add_option("--context", arguments.context, "Send the causal context of an earlier response")
      ->check(CLI::Validator(check_base64, "BASE64"));
  if constexpr (requires { body->request_token(); }) {
    command
        ->add_option("--token", arguments.token,
                     "Set an idempotency key, so that retries are applied only once")
        ->check(CLI::Validator(check_token, ""));
  }
  if constexpr (requires { body->w(); }) {
    command->add_option("--w", arguments.w, "Override the bucket's write quorum")
        ->check(CLI::Range(1, 9));
  }
  if constexpr (requires { body->r(); }) {
    command->add_option("--r", arguments.r, "Override the bucket's read quorum")
        ->check(CLI::Range(1, 9));
  }
  if constexpr (requires { body->limit(); }) {
    command
        ->add_option("--limit", arguments.limit, "Return at most this many elements; default: all")
        ->check(CLI::Range(1, 1000000));
    command->add_option("--after", arguments.after, "Return only the elements after this one");
  }
}

// Copies the arguments into `body`. Returns false if stdin is needed and unreadable.
template <typename Body>
bool fill_body(Cli& cli, const KeyArguments& arguments, Body* body) {
  body->set_key(arguments.key);
  body->set_bucket(arguments.bucket);
  from_base64(arguments.context, body->mutable_context());
  if constexpr (requires { body->set_request_token(""); }) body->set_request_token(arguments.token);
  if constexpr (requires { body->set_w(0); }) body->set_w(arguments.w);
  if constexpr (requires { body->set_r(0); }) body->set_r(arguments.r);
  if constexpr (requires { body->set_limit(0); }) {
    body->set_limit(arguments.limit);
    if (arguments.after) body->set_after(*arguments.after);
  }
  if constexpr (requires { body->set_amount(0); }) body->set_amount(parse_amount(arguments.amount));
  const auto read = [&](const std::string& argument, std::string* out) {
    std::optional<std::string> text = argument_or_stdin(cli, argument);
    if (!text) return false;
    *out = *std::move(text);
    return true;
  };
  if constexpr (requires { body->set_value(""); })
    return read(arguments.value, body->mutable_value());
  if constexpr (requires { body->add_elements(); }) {
    return std::all_of(arguments.elements.begin(), arguments.elements.end(),
                       [&](const std::string& e) { return read(e, body->add_elements()); });
  } else if constexpr (requires { body->set_element(""); }) {
    return read(arguments.element, body->mutable_element());
  }
  return true;
}

int print_ok(Cli& cli, const pb::Response& response) {
  if (!cli.json) return cli.out << "ok\n", kCliOk;
  Json json = {{"ok", true}};
  if (response.ok().timestamp() != 0) json["timestamp"] = response.ok().timestamp();
  set_context(json, response.ok().context());
  return print_json(cli, json);
}

int print_not_found(Cli& cli, const pb::Response& response) {
  if (cli.json) {
    Json json = {{"error", "not_found"}};
    set_bytes(json, "key", response.not_found().key());
    set_context(json, response.not_found().context());
    print_json(cli, json);
  } else {
    cli.err << "not found: " << printable(response.not_found().key())
            << "\n  hint: Registers (get), sets (members) and counters (value) are in separate "
               "buckets. To read a Redis key, use a Redis client.\n";
  }
  return kCliNotFound;
}

int print_value(Cli& cli, const pb::ValueResponse& response) {
  if (cli.json) {
    Json json;
    set_bytes(json, "key", response.key());
    set_bytes(json, "value", response.value());
    set_context(json, response.context());
    return print_json(cli, json);
  }
  if (cli.raw) {
    cli.out << response.value();
  } else {
    print_line(cli, response.value());
  }
  return kCliOk;
}

int print_members(Cli& cli, const pb::SetMembersResponse& response) {
  if (cli.json) {
    Json json, members = Json::array();
    for (const std::string& member : response.members()) members.push_back(member);
    set_bytes(json, "key", response.key());
    json["members"] = members;
    if (response.has_next()) set_bytes(json, "next", response.next());
    set_context(json, response.context());
    return print_json(cli, json);
  }
  for (const std::string& member : response.members()) print_line(cli, member);
  if (response.has_next())
    cli.err << "more elements available; continue with --after='" << printable(response.next())
            << "'\n";
  return kCliOk;
}

int print_counter(Cli& cli, const pb::CounterValueResponse& response) {
  if (cli.json) {
    Json json;
    set_bytes(json, "key", response.key());
    json["value"] = response.value();
    if (response.saturated()) json["saturated"] = true;
    set_context(json, response.context());
    return print_json(cli, json);
  }
  cli.out << response.value()
          << (response.saturated() ? " (saturated: the exact value exceeds 64 bits)" : "") << '\n';
  return kCliOk;
}

int print_contains(Cli& cli, const pb::SetContainsResponse& response) {
  if (cli.json) {
    Json json = {{"contains", response.contains()}};
    set_context(json, response.context());
    print_json(cli, json);
  } else {
    cli.out << (response.contains() ? "yes\n" : "no\n");
  }
  return response.contains() ? kCliOk : kCliNotFound;
}

// Sends the request, prints the response and returns the exit status.
int execute_request(Cli& cli, const pb::Request& request) {
  pb::Response response;
  if (const int status = cli_call(cli, request, &response); status != kCliOk) return status;
  switch (response.body_case()) {
    case pb::Response::kValue:
      return print_value(cli, response.value());
    case pb::Response::kNotFound:
      return print_not_found(cli, response);
    case pb::Response::kSetMembers:
      return print_members(cli, response.set_members());
    case pb::Response::kSetContains:
      return print_contains(cli, response.set_contains());
    case pb::Response::kCounterValue:
      return print_counter(cli, response.counter_value());
    default:
      return print_ok(cli, response);
  }
}

// Declares the command for a single-key operation.
void declare_operation(CLI::App& app, Cli& cli, const OperationRow& row) {
  const auto arguments = std::make_shared<KeyArguments>();
  CLI::App* command = app.add_subcommand(row.command, row.help);
  pb::Request empty;
  with_body(row.operation, &empty, [&](const auto* body) {
    if constexpr (requires { body->key(); }) declare_fields(command, *arguments, body);
  });
  command->callback([&cli, arguments, operation = row.operation] {
    cli.action = [&cli, arguments, operation] {
      pb::Request request;
      const bool filled = with_body(operation, &request, [&](auto* body) {
        if constexpr (requires { body->key(); }) return fill_body(cli, *arguments, body);
        return false;
      });
      return filled ? execute_request(cli, request) : int{kCliUsage};
    };
  });
}

// Lists all pages, or only one if --limit is given. The cursor is opaque and printed as base64.
int list_keys(Cli& cli, const KeyArguments& arguments) {
  pb::Request request;
  pb::ListKeysRequest* body = request.mutable_list_keys();
  body->set_bucket(arguments.bucket);
  body->set_limit(arguments.limit);
  if (arguments.after) from_base64(*arguments.after, body->mutable_after());
  Json keys = Json::array();
  pb::Response response;
  std::optional<uint64_t> bucket_id;
  do {
    if (const int status = cli_call(cli, request, &response); status != kCliOk) return status;
    if (bucket_id && bucket_id != response.keys().bucket_id()) {
      print_error(cli, "INCOMPLETE", "the bucket was deleted and created again during the listing",
                  "Repeat the command.", nullptr);
      return kCliIncomplete;
    }
    bucket_id = response.keys().bucket_id();
    for (const std::string& key : response.keys().keys()) {
      if (cli.json) {
        keys.push_back(key);
      } else {
        print_line(cli, key);
      }
    }
    body->set_after(response.keys().next());
  } while (arguments.limit == 0 && response.keys().has_next());
  const pb::KeysResponse& last = response.keys();
  if (cli.json) {
    Json json = {{"keys", keys}};
    if (last.has_next()) json["next"] = base64(last.next());
    return print_json(cli, json);
  }
  if (last.has_next())
    cli.err << "more keys available; continue with --after " << base64(last.next()) << '\n';
  return kCliOk;
}

void declare_keys(CLI::App& app, Cli& cli) {
  const auto arguments = std::make_shared<KeyArguments>();
  CLI::App* command =
      app.add_subcommand("keys", "List the keys of a bucket, in no particular order");
  command->add_option("bucket", arguments->bucket, "Bucket name")->required();
  command->add_option("--limit", arguments->limit, "Return at most this many keys; default: all")
      ->check(CLI::Range(1, 10'000));
  command->add_option("--after", arguments->after, "Continue from the cursor of the previous page")
      ->check(CLI::Validator(check_base64, "BASE64"));
  command->callback(
      [&cli, arguments] { cli.action = [&cli, arguments] { return list_keys(cli, *arguments); }; });
}

}  // namespace

void declare_data_commands(CLI::App& app, Cli& cli) {
  for (const OperationRow& row : kOperationTable) {
    if (row.command != nullptr) declare_operation(app, cli, row);
  }
  declare_keys(app, cli);
}

}  // namespace vordb::server
