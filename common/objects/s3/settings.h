// Finds a bucket's address in the variables and the configuration file that AWS's tools read.
#pragma once

#include <string>

#include "common/base/result.h"

namespace warpsmith {

struct S3Settings {
  std::string endpoint;  // It is empty for Amazon S3.
  std::string region;    // It is empty if Amazon S3 must be asked for the bucket's region.
  std::string addressing_style;
  std::string ca_file;
  std::string ca_folder;

  // A variable takes precedence over the file. Fails for an unknown addressing style.
  [[nodiscard]] static Result<S3Settings> Read();

  // Returns the URL that precedes "/KEY". The region must be known.
  [[nodiscard]] std::string BucketUrl(const std::string& bucket) const;
};

}  // namespace warpsmith
