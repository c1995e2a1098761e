// A prefix in S3-compatible storage, such as s3://bucket/cluster-a.
//
// Each call runs warpsmith-objects (main.cc), so that no service loads Arrow and the AWS SDK. The
// SDK's environment variables give the endpoint and the credentials. Thread-safe.
#pragma once

#include <filesystem>
#include <map>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "common/runtime/config.h"

namespace warpsmith {

[[nodiscard]] inline bool IsObjectUrl(std::string_view text) { return text.starts_with("s3://"); }

// warpsmith-objects exits with these statuses, or with 1 after any other error.
inline constexpr int kNoObjectStatus = 3;
inline constexpr int kLocalFileStatus = 4;

// Describes the setting `object_store`.
[[nodiscard]] FieldNotes ObjectStoreNotes(const std::string& contents);

// A name is relative to the prefix. A call fails with kUnavailable if the storage does, or if a
// stop was requested, and with kInternal if a local file cannot be read or written.
class ObjectStore {
 public:
  // Checks the URL and the installation, and does not contact the storage.
  [[nodiscard]] static Result<ObjectStore> Open(std::string url);
  [[nodiscard]] ObjectStore StoppedBy(std::stop_token stop) const;
  [[nodiscard]] const std::string& url() const { return url_; }

  // Uploads a file, or all files below a folder. Each object appears whole or not at all. The same
  // call continues an interrupted upload, in any process.
  [[nodiscard]] Status Put(const std::filesystem::path& path, const std::string& name) const;
  // Uploads a file of JSON lines as one Parquet file with the columns that main.cc lists.
  [[nodiscard]] Status PutEpisodes(const std::filesystem::path& lines,
                                   const std::string& name) const;
  // Downloads an object, or all objects below a name. Fails with kNotFound if there is none. A
  // later call with the same `journal` file fetches only what `path` lacks. Several downloads may
  // share a journal, which the caller deletes.
  [[nodiscard]] Status Get(const std::string& name, const std::filesystem::path& path,
                           const std::filesystem::path& journal) const;
  // Returns whether the URL names one object instead of a prefix.
  [[nodiscard]] Result<bool> IsObject() const;
  // Returns the sorted names of all objects below `name`, relative to it.
  [[nodiscard]] Result<std::vector<std::string>> List(const std::string& name) const;
  // Deletes the objects in this order. An absent one is no error.
  [[nodiscard]] Status Remove(const std::vector<std::string>& names) const;

 private:
  explicit ObjectStore(std::string url) : url_(std::move(url)) {}
  // Returns the program's output.
  [[nodiscard]] Result<std::string> Call(const std::vector<std::string>& arguments) const;

  std::string url_;
  std::stop_token stop_;
};

// Returns the last error of each of this process's watches that is failing, by the watch's name.
// Thread-safe.
[[nodiscard]] std::map<std::string, std::string> ObjectStoreErrors();

// Logs when the storage starts to fail and when it works again, and updates ObjectStoreErrors. One
// thread owns it.
class ObjectStoreWatch {
 public:
  explicit ObjectStoreWatch(std::string what) : what_(std::move(what)) {}
  void Saw(const Status& status);

 private:
  std::string what_;
  bool works_ = true;
};

}  // namespace warpsmith
