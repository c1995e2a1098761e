#include "gateway/core/api.h"

#include <optional>

#include "gateway/core/description.h"
#include "gateway/core/reading.h"

namespace warpsmith {
namespace {

// This counts the content of tasks, which take about four times as much memory.
constexpr size_t kSentSuitesBytes = size_t{256} << 20;

using Words = std::map<std::string, std::string, std::less<>>;

std::string_view NextPart(std::string_view& path) {
  if (path.starts_with('/')) path.remove_prefix(1);
  const std::string_view part = path.substr(0, path.find('/'));
  path.remove_prefix(part.size());
  return part;
}

// The words that stand in place of the pattern's names; nothing: the path is another one.
std::optional<Words> Match(std::string_view pattern, std::string_view path) {
  Words words;
  while (!pattern.empty() && !path.empty()) {
    const std::string_view wanted = NextPart(pattern), part = NextPart(path);
    if (wanted.starts_with('{') && !part.empty())
      words[std::string(wanted.substr(1, wanted.size() - 2))] = Decoded(part);
    else if (wanted != part)
      return std::nullopt;
  }
  return pattern.empty() && path.empty() ? std::optional(std::move(words)) : std::nullopt;
}

constexpr const char* kNoPage =
    "<!doctype html><html lang=\"en\"><title>Warpsmith</title>\n<p>This gateway was built without "
    "its web page: run tools/setup, which installs npm, then build again.</p>\n<p>The <a "
    "href=\"api\">HTTP API</a> works without it.</p></html>\n";

}  // namespace

Api::Api(std::vector<Suite> suites, PageFiles files, PollImport imports)
    : suites_(std::move(suites)),
      routes_(AllRoutes()),
      files_(std::move(files)),
      imports_(std::move(imports)),
      sent_(kSentSuitesBytes) {
  const Json open_api = OpenApi(routes_);
  description_ = JsonLine(open_api);
  page_ = OpenApiPage(open_api);
  files_.try_emplace("/", PageFile("/index.html", kNoPage));
}

ExchangePtr Api::Begin(const HttpRequest& request, const Visitor& visitor,
                       const std::string& fresh_key) const {
  const size_t end = request.target.find('?');
  const std::string_view path = std::string_view(request.target).substr(0, end);
  if (const auto file = files_.find(path); file != files_.end() && request.method == "GET")
    return Answered(file->second);
  std::string allowed;
  for (const Route& route : routes_) {
    auto words = Match(route.path, path);
    if (!words) continue;
    if (route.method != request.method) {
      allowed += (allowed.empty() ? "" : ", ") + route.method;
      continue;
    }
    if (visitor.access < route.access) return Answered(Forbidden(route.access, visitor));
    // Also what keeps a page in somebody's browser from sending it: a browser asks first.
    if (route.body && !request.Header("content-type").starts_with(route.body_type))
      return Answered(Problem(
          415,
          route.body_type.ends_with("json") ? "The body is not JSON" : "The body has another type",
          "send it with `Content-Type: " + route.body_type + "`"));
    Call call{request,      visitor, suites_,           sent_, imports_, fresh_key,
              description_, page_,   std::move(*words), {}};
    if (end != std::string::npos) call.query = ReadQuery(request.target.substr(end + 1));
    auto exchange = route.begin(call);
    return exchange ? std::move(*exchange) : Answered(Problem(exchange.error()));
  }
  if (allowed.empty())
    return Answered(Problem(404, "Route not found", "GET /api lists the routes"));
  HttpReply reply = Problem(405, "Method not allowed", "allowed: " + allowed);
  reply.headers.emplace_back("Allow", allowed);
  return Answered(std::move(reply));
}

}  // namespace warpsmith
