#include "common/objects/s3/settings.h"

#include <fmt/format.h>

#include <cstdlib>
#include <initializer_list>
#include <map>
#include <string_view>

#include "common/base/text.h"
#include "common/base/utf8.h"
#include "common/runtime/files.h"

namespace warpsmith {
namespace {

using ConfigSection = std::map<std::string, std::string>;

// An indented line below `s3 =` gets a name such as `s3.addressing_style`.
std::map<std::string, ConfigSection> ParseAwsConfig(std::string_view text) {
  std::map<std::string, ConfigSection> sections;
  std::string section;
  std::string parent;
  size_t parent_indent = 0;
  for (const std::string_view indented : SplitAt(WithoutByteOrderMark(text), '\n')) {
    std::string_view line = Trim(indented);
    for (const char* comment : {" #", " ;", "\t#", "\t;"})
      line = line.substr(0, line.find(comment));
    if (line.empty() || line.starts_with('#') || line.starts_with(';')) continue;
    const size_t indent = indented.find_first_not_of(" \t");
    if (line.starts_with('[') || indent <= parent_indent) parent.clear();
    if (line.starts_with('[')) {
      section = Trim(line, "[] \t");
      if (section == "default") section = "profile default";
      continue;
    }
    const std::string name(Trim(TakeLine(line, '=')));
    sections[section][parent + name] = Trim(line);
    if (parent.empty() && Trim(line).empty()) {
      parent = name + ".";
      parent_indent = indent;
    }
  }
  return sections;
}

std::string VariableOrEmpty(const char* name) {
  const char* value = std::getenv(name);
  return value == nullptr ? "" : value;
}

std::string FirstSet(std::initializer_list<std::string> values) {
  for (const std::string& value : values)
    if (!value.empty()) return value;
  return {};
}

}  // namespace

Result<S3Settings> S3Settings::Read() {
  const auto variable = VariableOrEmpty;
  const std::string file =
      FirstSet({variable("AWS_CONFIG_FILE"), variable("HOME") + "/.aws/config"});
  auto sections = ParseAwsConfig(ReadFile(file).value_or(""));
  ConfigSection& profile =
      sections["profile " +
               FirstSet({variable("AWS_PROFILE"), variable("AWS_DEFAULT_PROFILE"), "default"})];
  S3Settings settings{
      .endpoint = FirstSet({variable("AWS_ENDPOINT_URL_S3"), variable("AWS_ENDPOINT_URL"),
                            sections["services " + profile["services"]]["s3.endpoint_url"],
                            profile["endpoint_url"]}),
      .region = FirstSet({variable("AWS_REGION"), variable("AWS_DEFAULT_REGION")}),
      .addressing_style =
          FirstSet({variable("AWS_S3_ADDRESSING_STYLE"), profile["s3.addressing_style"], "auto"}),
      .ca_file =
          FirstSet({variable("AWS_CA_BUNDLE"), profile["ca_bundle"], variable("SSL_CERT_FILE")}),
      .ca_folder = variable("SSL_CERT_DIR")};
  // A profile's region need not be that of a bucket in Amazon S3.
  if (!settings.endpoint.empty())
    settings.region = FirstSet({settings.region, profile["region"], "us-east-1"});
  const std::string& style = settings.addressing_style;
  if (style != "auto" && style != "virtual" && style != "path")
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("the addressing style is `{}`: write auto, virtual or path", style));
  return settings;
}

std::string S3Settings::BucketUrl(const std::string& bucket) const {
  std::string url = FirstSet({endpoint, fmt::format("s3.{}.amazonaws.com{}", region,
                                                    region.starts_with("cn-") ? ".cn" : "")});
  if (url.find("://") == std::string::npos) url.insert(0, "https://");
  while (url.ends_with('/')) url.pop_back();
  // Amazon's certificates do not cover a bucket's name with a dot.
  const bool is_host_name =
      bucket.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") == std::string::npos;
  if (addressing_style == "virtual" ||
      (addressing_style == "auto" && endpoint.empty() && is_host_name))
    return url.insert(url.find("://") + 3, bucket + ".");
  return url + "/" + bucket;
}

}  // namespace warpsmith
