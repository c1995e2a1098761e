#include "common/objects/object_store.h"

#include <algorithm>
#include <chrono>
#include <mutex>
#include <sstream>
#include <utility>

#include "common/runtime/install.h"
#include "common/runtime/log.h"
#include "common/runtime/run_to_end.h"

namespace warpsmith {
namespace {

struct WatchedErrors {
  std::mutex mutex;
  std::map<std::string, std::string> by_name;
};

WatchedErrors& ErrorsOfThisProcess() {
  static WatchedErrors errors;
  return errors;
}

}  // namespace

FieldNotes ObjectStoreNotes(const std::string& contents) {
  return {.purpose = "s3://BUCKET/PREFIX that receives " + contents + "; empty: none",
          .environment = "WARPSMITH_OBJECT_STORE"};
}

Result<ObjectStore> ObjectStore::Open(std::string url) {
  while (url.ends_with('/')) url.pop_back();
  if (!IsObjectUrl(url) || url.find_first_of("@?") != std::string::npos)
    return Fail(ErrorCode::kInvalidInput,
                "write object storage as s3://BUCKET/PREFIX, and set AWS_ENDPOINT_URL, "
                "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY for the rest");
  ObjectStore store(std::move(url));
  if (const auto works = store.Call({"check"}); !works)
    return Fail(ErrorCode::kMissing,
                "object storage needs `pip install 'warpsmith[s3]'`: " + works.error().message);
  return store;
}

ObjectStore ObjectStore::StoppedBy(std::stop_token stop) const {
  ObjectStore store(url_);
  store.stop_ = std::move(stop);
  return store;
}

Result<std::string> ObjectStore::Call(const std::vector<std::string>& arguments) const {
  SubprocessOptions command{.argv = {ProgramDirectory() / "warpsmith-objects", url_}};
  command.argv.insert(command.argv.end(), arguments.begin(), arguments.end());
  ASSIGN_OR_RETURN(
      const EndedChild child,
      RunToEnd(command, {.capture = {1, 2}, .stop = [this] { return stop_.stop_requested(); }}));
  if (child.status == 0) return child.captured.at(1);
  std::string errors = child.captured.at(2);
  while (errors.ends_with('\n')) errors.pop_back();
  ErrorCode code = ErrorCode::kUnavailable;
  if (child.status == kNoObjectStatus) code = ErrorCode::kNotFound;
  if (child.status == kLocalFileStatus) code = ErrorCode::kInternal;
  return Fail(code, url_ + ": " + (errors.empty() ? "warpsmith-objects was killed" : errors));
}

Status ObjectStore::Put(const std::filesystem::path& path, const std::string& name) const {
  RETURN_IF_ERROR(Call({"put", name, path}));
  return {};
}

Status ObjectStore::PutEpisodes(const std::filesystem::path& lines, const std::string& name) const {
  RETURN_IF_ERROR(Call({"put-episodes", name, lines}));
  return {};
}

Status ObjectStore::Get(const std::string& name, const std::filesystem::path& path,
                        const std::filesystem::path& journal) const {
  RETURN_IF_ERROR(Call({"get", name, path, journal}));
  return {};
}

Result<bool> ObjectStore::IsObject() const {
  const auto found = Call({"find", ""});
  if (found || found.error().code == ErrorCode::kNotFound) return found.has_value();
  return tl::unexpected(found.error());
}

Result<std::vector<std::string>> ObjectStore::List(const std::string& name) const {
  ASSIGN_OR_RETURN(const std::string output, Call({"list", name}));
  std::vector<std::string> names;
  std::istringstream lines(output);
  for (std::string line; std::getline(lines, line);) names.push_back(line);
  std::ranges::sort(names);
  return names;
}

Status ObjectStore::Remove(const std::vector<std::string>& names) const {
  if (names.empty()) return {};
  std::vector<std::string> arguments = {"remove"};
  arguments.insert(arguments.end(), names.begin(), names.end());
  RETURN_IF_ERROR(Call(arguments));
  return {};
}

std::map<std::string, std::string> ObjectStoreErrors() {
  WatchedErrors& errors = ErrorsOfThisProcess();
  const std::scoped_lock lock(errors.mutex);
  return errors.by_name;
}

void ObjectStoreWatch::Saw(const Status& status) {
  {
    WatchedErrors& errors = ErrorsOfThisProcess();
    const std::scoped_lock lock(errors.mutex);
    if (status)
      errors.by_name.erase(what_);
    else
      errors.by_name[what_] = status.error().message;
  }
  if (std::exchange(works_, status.has_value()) == status.has_value()) return;
  if (status)
    LogInfo("object_store_recovered", {{"what", what_}});
  else
    LogWarn("object_store_failed", {{"what", what_}, {"why", status.error().message}});
}

}  // namespace warpsmith
