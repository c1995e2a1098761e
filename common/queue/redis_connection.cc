#include "common/queue/redis_connection.h"

#include <hiredis/hiredis.h>
#include <signal.h>

#include <algorithm>

#include "common/base/parse.h"
#include "common/queue/redis_sentinel.h"

namespace warpsmith {
namespace {

constexpr int kOldestRedis = 5;
// What a user of Redis' access control needs for all that the queue does.
constexpr const char* kNeededRules =
    "~warpsmith:* ~{warpsmith:* +@stream +@sortedset +@scripting +@connection +@string +exists "
    "+del +scan +expire +time +info";
constexpr Duration kFirstBackoff = std::chrono::milliseconds(20);
constexpr Duration kLongestBackoff = std::chrono::seconds(2);

timeval ToTimeval(Duration duration) {
  const auto us = std::chrono::ceil<std::chrono::microseconds>(duration).count();
  return {us / 1'000'000, us % 1'000'000};
}

// The port of "host:port", or 0.
int PortOf(std::string_view text) { return ParseWhole<uint16_t>(text).value_or(0); }

bool IsHostAndPort(const std::string& address) {
  const size_t colon = address.rfind(':');
  return (address.starts_with("tls:") || address.starts_with("tcp:")) && colon > 4 &&
         PortOf(address.substr(colon + 1)) > 0;
}

}  // namespace

void RedisReplyDeleter::operator()(redisReply* reply) const { freeReplyObject(reply); }

std::string_view InfoValue(std::string_view info, std::string_view name) {
  const size_t at = info.find("\n" + std::string(name) + ":");
  if (at == info.npos) return {};
  const std::string_view rest = info.substr(at + name.size() + 2);
  return rest.substr(0, rest.find_first_of("\r\n"));
}

std::string RedisHost(const std::string& address) {
  if (const auto watched = ParseSentinelAddress(address)) return RedisHost(watched->sentinels[0]);
  if (!address.starts_with("tcp:") && !address.starts_with("tls:")) return "";
  const std::string host = address.substr(4, address.rfind(':') - 4);
  return host.starts_with('[') && host.ends_with(']') ? host.substr(1, host.size() - 2) : host;
}

bool IsPlainTextRedis(const std::string& address) {
  return address.starts_with("tcp:") || address.starts_with("sentinel:");
}

Result<std::unique_ptr<RedisQueue>> RedisQueue::Make(RedisOptions options) {
  const std::string& address = options.address;
  const auto watched = ParseSentinelAddress(address);
  if (!address.starts_with("unix:/") && !IsHostAndPort(address) &&
      !(watched && std::ranges::all_of(watched->sentinels, IsHostAndPort)))
    return Fail(ErrorCode::kInvalidInput,
                "'" + address +
                    "' is not a Redis address; write unix:/path, tcp:host:port, tls:host:port or "
                    "sentinel:name@host:port,host:port");
  // hiredis writes without MSG_NOSIGNAL, and a server that dies must not take us with it.
  struct sigaction current;
  if (::sigaction(SIGPIPE, nullptr, &current) == 0 && current.sa_handler == SIG_DFL)
    ::signal(SIGPIPE, SIG_IGN);
  return std::unique_ptr<RedisQueue>(new RedisQueue(std::move(options)));
}

RedisQueue::Connection::Connection(RedisOptions options) : options_(std::move(options)) {}
RedisQueue::Connection::~Connection() { Drop(); }

void RedisQueue::Connection::Drop() {
  tls_.reset();
  if (context_) redisFree(context_);
  context_ = nullptr;
}

Duration RedisQueue::Connection::UntilNextAttempt() const {
  if (context_) return {};
  return std::max(next_attempt_ - std::chrono::steady_clock::now(), Duration{});
}

Result<std::string> RedisQueue::Connection::AskSentinel(const std::string& sentinel,
                                                        const SentinelAddress& watched) {
  RETURN_IF_ERROR(Dial(sentinel));
  const std::vector<std::string_view> question = {"SENTINEL", "get-master-addr-by-name",
                                                  watched.primary};
  auto reply = Command(question);
  // A Sentinel may have no password although the primary has one.
  if (!reply && !options_.password.empty() &&
      reply.error().message.find("NOAUTH") != std::string::npos) {
    RETURN_IF_ERROR(Dial(sentinel));
    RETURN_IF_ERROR(Authenticate());
    reply = Command(question);
  }
  if (!reply) return tl::unexpected(reply.error());
  const redisReply& answer = **reply;
  if (answer.type != REDIS_REPLY_ARRAY || answer.elements != 2 ||
      answer.element[0]->type != REDIS_REPLY_STRING ||
      answer.element[1]->type != REDIS_REPLY_STRING)
    return Fail(ErrorCode::kUnavailable,
                "the Sentinel at " + sentinel + " watches no primary named " + watched.primary);
  return watched.scheme + answer.element[0]->str + ":" + answer.element[1]->str;
}

Status RedisQueue::Connection::Connect() {
  const auto watched = ParseSentinelAddress(options_.address);
  if (!watched) return ConnectTo(options_.address);
  Status connected;
  for (const std::string& sentinel : watched->sentinels) {
    connected = AskSentinel(sentinel, *watched).and_then([&](const std::string& primary) {
      return ConnectTo(primary);
    });
    if (connected) break;
  }
  return connected;
}

Status RedisQueue::Connection::ConnectTo(const std::string& address) {
  RETURN_IF_ERROR(Dial(address));
  RETURN_IF_ERROR(Authenticate());
  return CheckServer();
}

Status RedisQueue::Connection::Dial(const std::string& address) {
  Drop();
  const timeval timeout = ToTimeval(options_.timeout);
  const std::string host = RedisHost(address);
  if (address.starts_with("unix:")) {
    context_ = redisConnectUnixWithTimeout(address.c_str() + 5, timeout);
  } else {
    context_ = redisConnectWithTimeout(host.c_str(), PortOf(address.substr(address.rfind(':') + 1)),
                                       timeout);
  }
  if (!context_) return Fail(ErrorCode::kExhausted, "no memory for a connection to Redis");
  if (context_->err) {
    const std::string why = context_->errstr;
    Drop();
    return Fail(ErrorCode::kUnavailable, "Redis at " + address + ": " + why);
  }
  if (!address.starts_with("unix:")) redisEnableKeepAlive(context_);  // an error on its sockets
  if (address.starts_with("tls:")) {
    redisSetTimeout(context_, timeout);
    auto tls = RedisTls::Start(*context_, host, options_.ca);
    if (!tls) return Fail(tls.error().code, "Redis at " + address + ": " + tls.error().message);
    tls_ = std::move(*tls);
  }
  return {};
}

Status RedisQueue::Connection::Authenticate() {
  if (options_.password.empty()) return {};
  RETURN_IF_ERROR(options_.user.empty() ? Command({"AUTH", options_.password})
                                        : Command({"AUTH", options_.user, options_.password}));
  return {};
}

Status RedisQueue::Connection::CheckServer() {
  auto reply = Command({"INFO"});
  // A user may be allowed everything but this.
  if (!reply && reply.error().message.find("NOPERM") != std::string::npos) return {};
  if (!reply) return tl::unexpected(reply.error());
  if ((*reply)->type != REDIS_REPLY_STRING) return {};
  const std::string_view info((*reply)->str, static_cast<size_t>((*reply)->len));
  const std::string_view version = InfoValue(info, "redis_version"),
                         policy = InfoValue(info, "maxmemory_policy");
  const auto major = ParseWhole<int>(version.substr(0, version.find('.')));
  if (major && *major < kOldestRedis)
    return Fail(ErrorCode::kInvalidInput, "Redis at " + options_.address + " is version " +
                                              std::string(version) +
                                              ", which lacks streams: install 5.0 or newer");
  if (InfoValue(info, "redis_mode") == "sentinel" || InfoValue(info, "server_mode") == "sentinel")
    return Fail(
        ErrorCode::kInvalidInput,
        options_.address + " is a Sentinel: write sentinel:NAME@HOST:PORT with the primary's name");
  // A Sentinel that has missed a failover names a server that has become a replica.
  if (InfoValue(info, "role") == "slave" && ParseSentinelAddress(options_.address))
    return Fail(ErrorCode::kUnavailable, "Redis at " + options_.address + " is failing over");
  if (policy.starts_with("allkeys") && InfoValue(info, "maxmemory") != "0")
    return Fail(ErrorCode::kInvalidInput,
                "Redis at " + options_.address + " evicts trajectories when it is full (" +
                    std::string(policy) + "): set its maxmemory-policy to noeviction");
  return {};
}

Status RedisQueue::Connection::EnsureConnected() {
  if (context_) return {};
  if (UntilNextAttempt() > Duration{}) return tl::unexpected(last_problem_);
  Status connected = Connect();
  if (connected) {
    backoff_ = Duration{};
  } else {
    Drop();
    last_problem_ = connected.error();
    backoff_ = std::clamp(backoff_ * 2, kFirstBackoff, kLongestBackoff);
    next_attempt_ = std::chrono::steady_clock::now() + backoff_;
  }
  return connected;
}

tl::unexpected<Error> RedisQueue::Connection::ServerError(std::string_view text) {
  const auto is = [&](std::string_view word) { return text.starts_with(word); };
  const std::string message = "Redis at " + options_.address + ": " + std::string(text);
  // Errors inside a script carry the inner error's text after its own words.
  if (is("OOM") || text.find("OOM command not allowed") != text.npos)
    return Fail(ErrorCode::kExhausted, message + "; raise its maxmemory, or wait for the learner");
  if (is("MISCONF")) return Fail(ErrorCode::kExhausted, message + "; free its disk");
  if (is("NOGROUP") || is("UNBLOCKED") || text.find("no such key") != text.npos)
    return Fail(ErrorCode::kNotFound, message);
  if (text.find("without any password") != text.npos) {
    Drop();
    return Fail(ErrorCode::kInvalidInput,
                message + "; it has no password: unset WARPSMITH_REDIS_PASSWORD");
  }
  if (is("NOAUTH") || is("WRONGPASS")) {
    Drop();
    return Fail(ErrorCode::kInvalidInput, message +
                                              "; set WARPSMITH_REDIS_PASSWORD to its password, and "
                                              "WARPSMITH_REDIS_USER if it uses ACLs");
  }
  if (is("NOPERM"))
    return Fail(ErrorCode::kInvalidInput,
                message + "; ACL SETUSER " + options_.user + " " + kNeededRules);
  constexpr std::string_view kElsewhere[] = {
      "LOADING", "MASTERDOWN", "CLUSTERDOWN", "TRYAGAIN",
      "BUSY ",   "MOVED",      "ASK",         "ERR max number of clients"};
  if (text.find("READONLY") != text.npos ||
      std::any_of(std::begin(kElsewhere), std::end(kElsewhere), is)) {
    // Another server may be the master by now: resolve the name again.
    Drop();
    return Fail(ErrorCode::kUnavailable,
                message + (is("MOVED") ? "; a Redis Cluster must have one shard" : ""));
  }
  return Fail(ErrorCode::kInternal, message);
}

Result<void*> RedisQueue::Connection::Exchange(const std::vector<std::string_view>& arguments) {
  std::vector<const char*> texts;
  std::vector<size_t> lengths;
  for (std::string_view argument : arguments) {
    texts.push_back(argument.data());
    lengths.push_back(argument.size());
  }
  const int count = static_cast<int>(arguments.size());
  if (!tls_) {
    if (void* reply = redisCommandArgv(context_, count, texts.data(), lengths.data())) return reply;
    return Fail(ErrorCode::kUnavailable, context_->errstr);
  }
  char* command = nullptr;
  const auto size = redisFormatCommandArgv(&command, count, texts.data(), lengths.data());
  if (size < 0) return Fail(ErrorCode::kExhausted, "no memory for a command");
  const std::unique_ptr<char, decltype(&redisFreeCommand)> owned(command, redisFreeCommand);
  return tls_->Exchange(*context_, {command, static_cast<size_t>(size)});
}

Result<RedisReply> RedisQueue::Connection::Command(const std::vector<std::string_view>& arguments,
                                                   Duration extra) {
  if (!context_) RETURN_IF_ERROR(EnsureConnected());
  redisSetTimeout(context_, ToTimeval(options_.timeout + extra));

  const Result<void*> answer = Exchange(arguments);
  if (!answer) {
    Drop();
    next_attempt_ = {};  // an old connection tells nothing about a new one
    return Fail(ErrorCode::kUnavailable,
                "Redis at " + options_.address + ": " + answer.error().message);
  }
  RedisReply reply(static_cast<redisReply*>(*answer));
  if (reply->type == REDIS_REPLY_ERROR)
    return ServerError({reply->str, static_cast<size_t>(reply->len)});
  return reply;
}

Result<RedisReply> RedisQueue::Connection::Script(const std::string& text,
                                                  std::vector<std::string_view> keys,
                                                  const std::vector<std::string_view>& arguments) {
  for (int attempt = 0;; ++attempt) {
    std::string& sha = sha_of_[text];
    if (sha.empty()) {
      ASSIGN_OR_RETURN(RedisReply loaded, Command({"SCRIPT", "LOAD", text}));
      if (loaded->type != REDIS_REPLY_STRING)
        return Fail(ErrorCode::kInternal, "SCRIPT LOAD gave no digest");
      sha.assign(loaded->str, static_cast<size_t>(loaded->len));
    }
    const std::string key_count = std::to_string(keys.size());
    std::vector<std::string_view> command{"EVALSHA", sha, key_count};
    command.insert(command.end(), keys.begin(), keys.end());
    command.insert(command.end(), arguments.begin(), arguments.end());
    auto reply = Command(command);
    const bool forgotten = !reply && reply.error().message.find("NOSCRIPT") != std::string::npos;
    if (!forgotten || attempt > 0) return reply;
    sha.clear();  // restarted, or SCRIPT FLUSH
  }
}

}  // namespace warpsmith
