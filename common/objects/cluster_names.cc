#include "common/objects/cluster_names.h"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <ctime>
#include <iterator>
#include <sstream>

#include "common/base/utf8.h"
#include "common/runtime/files.h"

namespace warpsmith {
namespace {

constexpr size_t kClusterNameDigits = 12;
constexpr uint64_t kMaxIdentityBytes = 4096;
constexpr const char* kBackupNameFormat = "{}-{:%Y%m%dT%H%M%SZ}.sqlite";

bool IsLetterOrDigit(char letter) { return std::isalnum(static_cast<unsigned char>(letter)) != 0; }

}  // namespace

std::optional<std::string> ClusterOfObject(std::string_view name) {
  const std::string cluster(name.begin(), std::ranges::find_if_not(name, IsLetterOrDigit));
  if (cluster.size() != kClusterNameDigits ||
      cluster.find_first_not_of("0123456789abcdef") != std::string::npos)
    return std::nullopt;
  return cluster;
}

std::string ScheduledBackupName(const std::string& cluster,
                                std::chrono::system_clock::time_point time) {
  return fmt::format(kBackupNameFormat, cluster,
                     fmt::gmtime(std::chrono::system_clock::to_time_t(time)));
}

std::optional<int64_t> ScheduledBackupTimeMs(const std::string& name) {
  const auto cluster = ClusterOfObject(name);
  std::tm fields{};
  if (!cluster ||
      strptime(name.substr(cluster->size()).c_str(), "-%Y%m%dT%H%M%SZ", &fields) == nullptr)
    return std::nullopt;
  const std::time_t time = timegm(&fields);
  if (name != fmt::format(kBackupNameFormat, *cluster, fmt::gmtime(time))) return std::nullopt;
  return int64_t{time} * 1000;
}

Result<std::vector<std::string>> ReadIdentityWords(const std::filesystem::path& file,
                                                   std::string_view remedy) {
  const auto damaged = [&](std::string_view why) {
    return Fail(ErrorCode::kCorrupt, fmt::format("{} {}: {}", file.string(), why, remedy));
  };
  auto text = ReadFile(file, kMaxIdentityBytes);
  if (!text && text.error().code == ErrorCode::kExhausted) return damaged("is too long");
  if (!text) return tl::unexpected(text.error());
  std::istringstream stream{std::string(WithoutByteOrderMark(*text))};
  std::vector<std::string> words(std::istream_iterator<std::string>(stream), {});
  if (words.empty()) return damaged("is empty");
  for (const std::string& word : words)
    if (!std::ranges::all_of(word, IsLetterOrDigit))
      return damaged("holds other characters than ASCII letters and digits");
  return words;
}

}  // namespace warpsmith
