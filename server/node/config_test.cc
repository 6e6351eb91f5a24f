// Tests loading of settings: source precedence, error messages and the generated documentation.
#include "server/node/config.h"

#include <unistd.h>

#include <doctest/doctest.h>
#include <fmt/format.h>

#include <boost/algorithm/string/predicate.hpp>
#include <filesystem>
#include <fstream>

#include "io/testing/files.h"

namespace vordb::server::config_test {
namespace {

class ConfigFile {
 public:
  explicit ConfigFile(const std::string& text) {
    static int next = 0;
    path_ = fmt::format("{}/vordb-config-{}-{}.toml",
                        std::filesystem::temp_directory_path().string(), getpid(), next++);
    std::ofstream(path_) << text;
  }
  ~ConfigFile() { std::filesystem::remove(path_); }
  const std::string& path() const { return path_; }

 private:
  std::string path_;
};

Config load(const std::vector<std::string>& arguments, const Environment& environment = {}) {
  return load_config(arguments, environment, "/nonexistent/vordb.toml",
                     {.cpus = 8, .memory_mb = 16384});
}

Config load_text(const std::string& toml) {
  ConfigFile file(toml);
  return load({"--config", file.path()});
}

// Returns the only error of `config`, with the temporary file's path shortened to "file.toml".
std::string only_error(const Config& config) {
  REQUIRE_MESSAGE(config.errors.size() == 1, fmt::format("{}", fmt::join(config.errors, "\n")));
  const std::string& error = config.errors.front();
  const size_t toml = error.find(".toml");
  return toml == std::string::npos ? error : "file" + error.substr(toml);
}

TEST_CASE("the documented defaults apply when nothing is set") {
  const Config config = load({});
  REQUIRE(config.errors.empty());
  const Settings& s = config.settings;
  CHECK(s.host == "127.0.0.1");
  CHECK(s.http_port == 4001);
  CHECK(s.tcp_port == 5001);
  CHECK(s.cluster_port == 7001);
  CHECK(s.data_dir == "data/" + s.node_id);
  CHECK(s.min_free_mb == 2 * 16 * 4 + 64);
  CHECK(s.shards == 7);
  CHECK(s.block_cache_size_mb == 512);
  CHECK(s.durability == "fsync");
  CHECK(s.ring_size == 256);
  CHECK_FALSE(config.fresh_start);
}

TEST_CASE("a flag overrides the environment, which overrides the file") {
  ConfigFile file("http_port = 1001\ntcp_port = 1002\ncluster_port = 1003\n");
  const Config config =
      load({"--config", file.path(), "--http_port", "3001"},
           {{"VORDB_HTTP_PORT", "2001"}, {"VORDB_TCP_PORT", "2002"}, {"PATH", "/bin"}});
  REQUIRE(config.errors.empty());
  CHECK(config.settings.http_port == 3001);
  CHECK(config.settings.tcp_port == 2002);
  CHECK(config.settings.cluster_port == 1003);
  CHECK(config.origins.at("http_port") == "flag --http_port");
  CHECK(config.origins.at("tcp_port") == "environment variable VORDB_TCP_PORT");
  CHECK(config.origins.at("cluster_port") == file.path() + ":3:16");
}

TEST_CASE("the default file is read unless --config or VORDB_CONFIG names another") {
  ConfigFile here("zone = \"here\"\n"), there("zone = \"there\"\n");
  CHECK(load_config({}, {}, here.path()).settings.zone == "here");
  CHECK(load_config({"--config", there.path()}, {}, here.path()).settings.zone == "there");
  CHECK(load_config({}, {{"VORDB_CONFIG", there.path()}}, here.path()).settings.zone == "there");
}

TEST_CASE("every setting can be set by flag, environment variable and file") {
  for (const Setting& setting : settings_table()) {
    CAPTURE(setting.name);
    // A value other than the default that passes every check on its own.
    std::string text = "other";
    if (setting.is_number())
      text = std::to_string(std::min(setting.max, std::max<uint64_t>(setting.min, 1) + 1));
    if (setting.is_number() &&
        std::get<uint64_t Settings::*>(setting.member) == &Settings::replication_n)
      text = "5";
    if (setting.member == Setting::Member(&Settings::recorder_mb)) text = "4096";
    if (setting.is_number_or_auto) text = "auto";
    if (setting.is_flag())
      text = setting.member == Setting::Member(&Settings::insecure) ? "true" : "false";
    if (setting.is_list()) {
      const bool is_initial_members = setting.member == Setting::Member(&Settings::initial_members);
      text = is_initial_members ? load({}).settings.node_id + "=a:7001,other=b:7002" : "a:7001,b@c";
    }
    if (setting.choices)
      text = std::string(setting.choices).substr(std::string(setting.choices).rfind('|') + 1);
    Settings expected = load({}).settings;
    REQUIRE_FALSE(assign(expected, setting, text));

    std::string variable = fmt::format("VORDB_{}", setting.name);
    for (char& c : variable) c = char(toupper(c));
    const Config by_flag = load({fmt::format("--{}={}", setting.name, text)});
    const Config by_variable = load({}, {{variable, text}});
    const Config by_file =
        load_text(fmt::format("{} = {}\n", setting.name, toml_value(expected, setting)));
    for (const Config& config : {by_flag, by_variable, by_file}) {
      // A certificate without its key, or the reverse, is an error.
      const size_t errors = std::string_view(setting.name).starts_with("tls_") ? 1 : 0;
      CHECK_MESSAGE(config.errors.size() == errors,
                    fmt::format("{}", fmt::join(config.errors, "\n")));
      CHECK(toml_value(config.settings, setting) == toml_value(expected, setting));
      CHECK(config.origins.size() == 1);
    }
  }
}

TEST_CASE("flags may be written with dashes, and a lone boolean flag means true") {
  const Config config =
      load({"--node-id", "n7", "--fresh-start", "--insecure", "--metrics_enabled", "false"});
  REQUIRE(config.errors.empty());
  CHECK(config.settings.node_id == "n7");
  CHECK(config.settings.data_dir == "data/n7");
  CHECK(config.fresh_start);
  CHECK(config.settings.insecure);
  CHECK_FALSE(config.settings.metrics_enabled);
}

TEST_CASE("an unknown setting is reported with its origin and a suggestion") {
  CHECK(only_error(load_text("zone = \"a\"\n  htpp_port = 4001\n")) ==
        "file.toml:2:3: unknown setting htpp_port; did you mean http_port?");
  CHECK(only_error(load({"--port", "6379"})).contains("redis_port"));
  CHECK(only_error(load({"--colour=red"})) == "flag --colour: unknown setting colour");
  CHECK(only_error(load({"serve"})) ==
        "unexpected argument serve; pass settings as --<name> <value>");
}

TEST_CASE("Kubernetes variables for a service named vordb are ignored") {
  const Config config = load({}, {{"VORDB_SERVICE_HOST", "10.0.0.1"},
                                  {"VORDB_SERVICE_PORT_HTTP", "80"},
                                  {"VORDB_PORT", "tcp://10.0.0.1:80"},
                                  {"VORDB_PORT_80_TCP_ADDR", "10.0.0.1"},
                                  {"VORDB_PEER_PORT_80_TCP", "tcp://10.0.0.1:80"}});
  CHECK_MESSAGE(config.errors.empty(), fmt::format("{}", fmt::join(config.errors, "\n")));
}

TEST_CASE("an out-of-range value is reported with its origin and the allowed range") {
  CHECK(only_error(load_text("http_port = 70000\n")) ==
        "file.toml:1:13: http_port = \"70000\" must be an integer from 1 to 65535");
  CHECK(only_error(load_text("shards = -1\n")) ==
        "file.toml:1:10: shards = \"-1\" must be an integer from 1 to 256");
  CHECK(only_error(load({}, {{"VORDB_SHARDS", "0"}})) ==
        "environment variable VORDB_SHARDS: shards = \"0\" must be an integer from 1 to 256");
  CHECK(only_error(load({"--replication_n", "10"})) ==
        "flag --replication_n: replication_n = \"10\" must be an integer from 1 to 9");
  CHECK(only_error(load({"--durability", "maybe"})) ==
        "flag --durability: durability = \"maybe\" must be one of fsync, buffered");
}

TEST_CASE("a value of the wrong type is reported with its origin and the expected type") {
  CHECK(only_error(load_text("http_port = \"4001\"\n")) ==
        "file.toml:1:13: http_port must be an integer from 1 to 65535");
  CHECK(only_error(load_text("node_id = 3\n")) == "file.toml:1:11: node_id must be a string");
  CHECK(only_error(load_text("insecure = \"yes\"\n")) ==
        "file.toml:1:12: insecure must be true or false");
  CHECK(only_error(load_text("seed_nodes = \"a:7001\"\n")) ==
        "file.toml:1:14: seed_nodes must be an array of strings");
  CHECK(only_error(load_text("[http_port]\n")) ==
        "file.toml:1:1: http_port must be an integer from 1 to 65535");
  for (const char* text : {"", "4e3", "0x10", "+5", " 5", "5 ", "5.0", "18446744073709551616"}) {
    CAPTURE(text);
    CHECK(only_error(load({}, {{"VORDB_HTTP_PORT", text}})) ==
          fmt::format("environment variable VORDB_HTTP_PORT: http_port = \"{}\" must be an integer "
                      "from 1 to 65535",
                      text));
  }
}

TEST_CASE("a missing file is reported, and a TOML syntax error includes its line") {
  CHECK(boost::algorithm::contains(only_error(load({"--config", "/nonexistent/x"})),
                                   "/nonexistent/x: cannot read configuration file"));
  CHECK(boost::algorithm::starts_with(only_error(load_text("zone = \"a\"\nhost = = 3\n")),
                                      "file.toml:2:8: "));
  CHECK(boost::algorithm::starts_with(only_error(load_text("zone = \"a\"\nzone = \"b\"\n")),
                                      "file.toml:2:"));
}

TEST_CASE("an unreadable configuration file is an error, including the default file") {
  const std::string directory = std::filesystem::temp_directory_path().string();
  const std::string wrong = directory + ": cannot read configuration file: Is a directory";
  CHECK(boost::algorithm::starts_with(only_error(load({"--config", directory})), wrong));
  CHECK(boost::algorithm::starts_with(only_error(load({}, {{"VORDB_CONFIG", directory}})), wrong));
  CHECK(boost::algorithm::starts_with(only_error(load_config({}, {}, directory)), wrong));
  const std::string link = fmt::format("{}/vordb-link-{}", directory, getpid());
  std::filesystem::create_symlink(link, link);
  CHECK(boost::algorithm::contains(only_error(load_config({}, {}, link)), "cannot read"));
  std::filesystem::remove(link);
}

TEST_CASE("conflicting settings are reported") {
  CHECK(only_error(load({"--tcp_port", "4001"})) ==
        "default: http_port must differ from tcp_port and cluster_port");
  CHECK(only_error(load({"--tcp_port", "64000"})) ==
        "default: cluster_port defaults to tcp_port + 2000 = 66000, which exceeds 65535; set it "
        "explicitly");
  CHECK(only_error(load({"--default_write_quorum", "4"})) ==
        "flag --default_write_quorum: default_write_quorum must be at most replication_n");
  CHECK(only_error(load({"--default_read_quorum", "4"})) ==
        "flag --default_read_quorum: default_read_quorum must be at most replication_n");
  CHECK(only_error(load({"--ring_size", "8", "--column_families", "9"})) ==
        "flag --column_families: column_families must be at most ring_size");
  CHECK(load({"--ring_size", "8"}).settings.column_families == 8);
  CHECK(boost::algorithm::starts_with(only_error(load({"--node_id", "a b"})),
                                      "flag --node_id: node_id must be 1 to 64 letters"));
}

TEST_CASE("seed nodes are host:port or name@host") {
  const Config config = load({"--seed_nodes", "a:7001, n1@b ,n2@c:7002"});
  REQUIRE(config.errors.empty());
  CHECK(config.settings.seed_nodes == std::vector<std::string>{"a:7001", "n1@b", "n2@c:7002"});
  for (const char* seed : {"a", "a:", ":7001", "a:0", "a:65536", "n1@", "@b", "n 1@b", "a:x"}) {
    CAPTURE(seed);
    CHECK(boost::algorithm::contains(only_error(load({"--seed_nodes", seed})),
                                     "must be host:port or name@host[:port]"));
  }
}

TEST_CASE("initial_members must include this node and excludes seed_nodes") {
  const Config config =
      load_text("node_id = \"a\"\ninitial_members = [\"a=h:7001\", \"b=[::1]:7001\"]\n");
  CHECK(config.errors.empty());
  CHECK(config.settings.initial_members == std::vector<std::string>{"a=h:7001", "b=[::1]:7001"});
  CHECK(load({"--node_id", "a"}, {{"VORDB_INITIAL_MEMBERS", "b=i:1, a=h:1"}})
            .settings.initial_members == std::vector<std::string>{"b=i:1", "a=h:1"});
  const auto error_for = [](std::vector<std::string> flags) {
    flags.insert(flags.begin(), {"--node_id", "a"});
    return only_error(load(flags));
  };
  CHECK(error_for({"--initial_members", "b=h:1"}) ==
        "flag --initial_members: initial_members must include this node, a");
  CHECK(error_for({"--initial_members", "a=h:1", "--seed_nodes", "h:1"}) ==
        "flag --initial_members: initial_members and seed_nodes are mutually exclusive; set only "
        "one of them");
  CHECK(boost::algorithm::contains(error_for({"--initial_members", "a=h"}),
                                   "expected node_id=host:port"));
}

TEST_CASE("IPv6 addresses in seed_nodes require brackets") {
  const Config config = load({"--seed_nodes", "[::1]:7001,n@[fe80::2]"});
  CHECK(config.errors.empty());
  for (const char* seed : {"::1:7001", "[::1]", "n@::1"}) {
    CAPTURE(seed);
    CHECK(boost::algorithm::contains(only_error(load({"--seed_nodes", seed})), "in brackets"));
  }
  CHECK(load({"--host", "[::1]"}).settings.host == "::1");
}

TEST_CASE("advertise defaults to host and must be a reachable address") {
  CHECK(load({"--host", "10.0.0.1"}).settings.advertise == "10.0.0.1");
  CHECK(load({"--host", "0.0.0.0", "--advertise", "node1.lan"}).settings.advertise == "node1.lan");
  CHECK(load({"--host", "::", "--advertise", "[fd00::1]"}).settings.advertise == "fd00::1");
  for (const char* host : {"0.0.0.0", "::", "0", "[::]"}) {
    CAPTURE(host);
    CHECK(boost::algorithm::contains(only_error(load({"--host", host})), "set advertise to"));
    CHECK(boost::algorithm::contains(
        only_error(load({"--advertise", host})),
        "flag --advertise: advertise must be a host name or IP address"));
  }
  for (const char* wrong : {"a:7001", "[::1]:7001", "a b", "http://a"}) {
    CAPTURE(wrong);
    CHECK(boost::algorithm::contains(only_error(load({"--advertise", wrong})), "without a port"));
    CHECK(boost::algorithm::contains(only_error(load({"--host", wrong, "--advertise", "a"})),
                                     "without a port"));
  }
}

TEST_CASE("all errors are reported, not only the first") {
  ConfigFile file("a_b = 1\nshards = 0\n");
  CHECK(load({"--config", file.path(), "--xyz"}, {{"VORDB_RING_SIZE", "0"}}).errors.size() == 4);
}

TEST_CASE("the output of --print-config loads as the same settings") {
  const std::vector<std::string> arguments = {"--node_id",    "n1",           "--zone",
                                              "a\"b\\\n\x01", "--seed_nodes", "a:7001,b@c",
                                              "--insecure",   "--shards",     "3"};
  std::vector<std::string> printing = arguments;
  printing.emplace_back("--print-config");
  const Config printed = load(printing);
  REQUIRE(printed.action == Config::Action::kPrint);
  const Config reloaded = load_text(printed.text);
  CHECK_MESSAGE(reloaded.errors.empty(), fmt::format("{}", fmt::join(reloaded.errors, "\n")));
  CHECK(reloaded.settings == load(arguments).settings);
  CHECK(boost::algorithm::contains(printed.text, "shards = 3  # flag --shards\n"));
}

TEST_CASE("--help lists every setting") {
  const Config config = load({"--help"});
  REQUIRE(config.action == Config::Action::kPrint);
  for (const Setting& setting : settings_table()) {
    CAPTURE(setting.name);
    CHECK(boost::algorithm::contains(config.text, fmt::format("--{}", setting.name)));
  }
}

TEST_CASE("docs/reference/configuration.md contains the generated settings tables") {
  const std::string docs =
      io::read_file(std::string(VORDB_SOURCE_DIR) + "/docs/reference/configuration.md");
  CHECK_MESSAGE(boost::algorithm::contains(docs, config_docs()),
                "replace the tables in docs/reference/configuration.md with the output of `vordb "
                "--print-config-docs`");
}

TEST_CASE("docs/reference/redis-commands.md is the output of --print-redis-docs") {
  CHECK(load({"--print-redis-docs"}).text ==
        io::read_file(std::string(VORDB_SOURCE_DIR) + "/docs/reference/redis-commands.md"));
}

}  // namespace
TEST_CASE("config: a node keeps the name in its data directory unless one is configured") {
  const io::TempDir dir;
  const std::string host_name = load({}).settings.node_id;
  CHECK(load({"--data-dir", dir.path()}).settings.node_id == host_name);
  for (const std::string name : {"first", "second"}) {
    const Config configured = load({"--data-dir", dir.path(), "--node-id", name});
    CHECK(configured.settings.node_id == name);
    REQUIRE(store_node_id(configured.settings).ok());
    CHECK(load({"--data-dir", dir.path()}).settings.node_id == name);
  }
  CHECK(load({"--data-dir", dir.path(), "--fresh-start"}).settings.node_id == host_name);
}

}  // namespace vordb::server::config_test
