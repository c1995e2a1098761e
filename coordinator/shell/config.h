// The configuration of warpsmith-coordinator. `warpsmith-coordinator --print-config` shows it.
#pragma once

#include <string>

#include "common/runtime/config.h"
#include "coordinator/core/settings.h"

namespace warpsmith {

struct CoordinatorConfig {
  std::string listen = kDefaultCoordinatorAddress;
  std::string directory = "coordinator";
  std::string database;
  Duration takeover = std::chrono::seconds(5);
  int64_t standbys = 0;
  std::string object_store;
  Duration backup_every = std::chrono::hours(6);  // It is 0 without an object store.
  int64_t keep_backups = 7;
  std::string redis = "tcp:127.0.0.1:6379";
  std::string redis_password;
  std::string redis_user;
  std::string redis_ca;
  std::string keys;
  std::string metrics;
  int64_t keep_store_mb = 0;
  int64_t keep_store_percent = 0;
  CoordinatorSettings settings;
};

Result<ConfigAction> LoadCoordinatorConfig(int argc, const char* const* argv,
                                           CoordinatorConfig* config);

}  // namespace warpsmith
