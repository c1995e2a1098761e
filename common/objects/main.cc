// warpsmith-objects URL COMMAND ARGUMENT... transfers files to and from S3-compatible storage for
// object_store.h. It exits with 1 after an error, and with 3 if `get` or `find` finds nothing.
#include <arrow/filesystem/filesystem.h>
#include <arrow/filesystem/s3fs.h>
#include <arrow/io/file.h>
#include <arrow/json/options.h>
#include <arrow/json/reader.h>
#include <arrow/table.h>
#include <arrow/type.h>
#include <parquet/arrow/writer.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <functional>
#include <iostream>
#include <string>
#include <vector>

namespace {

constexpr int64_t kChunkBytes = 8 << 20;

// The lists have one element per evaluated turn. `steps` holds all steps as a JSON array.
std::shared_ptr<arrow::Schema> EpisodeColumns() {
  return arrow::schema({{"run", arrow::int64()},
                        {"group", arrow::int64()},
                        {"episode", arrow::int64()},
                        {"job", arrow::int64()},
                        {"task", arrow::utf8()},
                        {"validation", arrow::boolean()},
                        {"candidates", arrow::list(arrow::utf8())},
                        {"outcomes", arrow::list(arrow::utf8())},
                        {"rewards", arrow::list(arrow::float64())},
                        {"speedups", arrow::list(arrow::float64())},
                        {"steps", arrow::utf8()},
                        {"tenant", arrow::utf8()}});
}

arrow::Status CopyStream(arrow::io::InputStream& from, arrow::io::OutputStream& to) {
  for (;;) {
    ARROW_ASSIGN_OR_RAISE(const auto chunk, from.Read(kChunkBytes));
    if (chunk->size() == 0) return arrow::Status::OK();
    ARROW_RETURN_NOT_OK(to.Write(chunk));
  }
}

class Prefix {
 public:
  using Stream = std::shared_ptr<arrow::io::OutputStream>;

  static arrow::Result<Prefix> Open(std::string url) {
    // Google Cloud Storage and other S3-compatible servers reject the SDK's default checksums.
    for (const char* variable :
         {"AWS_REQUEST_CHECKSUM_CALCULATION", "AWS_RESPONSE_CHECKSUM_VALIDATION"})
      setenv(variable, "when_required", /*replace=*/0);
    ARROW_RETURN_NOT_OK(arrow::fs::EnsureS3Initialized());
    // Without a region or an endpoint, Arrow asks Amazon for the bucket's region.
    for (const char* variable : {"AWS_REGION", "AWS_DEFAULT_REGION"})
      if (const char* region = std::getenv(variable); region != nullptr && *region != '\0') {
        url += std::string("?region=") + region;
        break;
      }
    Prefix prefix;
    ARROW_ASSIGN_OR_RAISE(auto options, arrow::fs::S3Options::FromUri(url, &prefix.root_));
    // Only the AWS SDKs of other languages read this variable themselves.
    if (const char* bundle = std::getenv("AWS_CA_BUNDLE")) options.tls_ca_file_path = bundle;
    options.connect_timeout = 5;
    options.request_timeout = 60;
    options.retry_strategy = arrow::fs::S3RetryStrategy::GetAwsStandardRetryStrategy(2);
    options.background_writes = false;  // Background writes would buffer a whole checkpoint.
    options.allow_delayed_open = true;  // A small object then takes one request.
    ARROW_ASSIGN_OR_RAISE(prefix.storage_, arrow::fs::S3FileSystem::Make(options));
    return prefix;
  }

  [[nodiscard]] arrow::Status Put(const std::string& name,
                                  const std::filesystem::path& path) const {
    if (std::filesystem::is_directory(path)) {
      for (const auto& entry : std::filesystem::directory_iterator(path))
        ARROW_RETURN_NOT_OK(Put(Join(name, entry.path().filename()), entry.path()));
      return arrow::Status::OK();
    }
    ARROW_ASSIGN_OR_RAISE(const auto file, arrow::io::ReadableFile::Open(path));
    return Write(name, [&](const Stream& object) { return CopyStream(*file, *object); });
  }

  [[nodiscard]] arrow::Status PutEpisodes(const std::string& name,
                                          const std::filesystem::path& lines) const {
    constexpr int64_t kRowsPerGroup = 256;
    auto read = arrow::json::ReadOptions::Defaults();
    read.use_threads = false;
    // A block must hold the longest line.
    read.block_size =
        static_cast<int32_t>(std::min<uint64_t>(std::filesystem::file_size(lines) + 1, INT32_MAX));
    auto parse = arrow::json::ParseOptions::Defaults();
    parse.explicit_schema = EpisodeColumns();
    parse.unexpected_field_behavior = arrow::json::UnexpectedFieldBehavior::Error;
    arrow::MemoryPool* pool = arrow::default_memory_pool();
    ARROW_ASSIGN_OR_RAISE(const auto file, arrow::io::ReadableFile::Open(lines));
    ARROW_ASSIGN_OR_RAISE(const auto reader,
                          arrow::json::TableReader::Make(pool, file, read, parse));
    ARROW_ASSIGN_OR_RAISE(const auto table, reader->Read());
    const auto properties =
        parquet::WriterProperties::Builder().compression(arrow::Compression::ZSTD)->build();
    return Write(name, [&](const Stream& object) {
      return parquet::arrow::WriteTable(*table, pool, object, kRowsPerGroup, properties);
    });
  }

  [[nodiscard]] arrow::Status Get(const std::string& name,
                                  const std::filesystem::path& path) const {
    ARROW_ASSIGN_OR_RAISE(const auto info, storage_->GetFileInfo(Join(root_, name)));
    if (info.IsFile()) return Download(name, path);
    ARROW_ASSIGN_OR_RAISE(const auto names, List(name));
    if (names.empty()) return arrow::Status::KeyError("there is no object ", name);
    for (const std::string& below : names)
      ARROW_RETURN_NOT_OK(Download(Join(name, below), path / below));
    return arrow::Status::OK();
  }

  [[nodiscard]] arrow::Status Find(const std::string& name) const {
    ARROW_ASSIGN_OR_RAISE(const auto info, storage_->GetFileInfo(Join(root_, name)));
    return info.IsFile() ? arrow::Status::OK() : arrow::Status::KeyError("there is no object");
  }

  [[nodiscard]] arrow::Result<std::vector<std::string>> List(const std::string& name) const {
    arrow::fs::FileSelector selector;
    selector.base_dir = Join(root_, name);
    selector.recursive = selector.allow_not_found = true;
    ARROW_ASSIGN_OR_RAISE(const auto infos, storage_->GetFileInfo(selector));
    std::vector<std::string> names;
    for (const arrow::fs::FileInfo& info : infos) {
      std::string below = info.path().substr(selector.base_dir.size() + 1);
      // A key may have any text, and must not lead a download out of its folder.
      if (info.IsFile() && ("/" + below + "/").find("/../") == std::string::npos &&
          !below.starts_with('/'))
        names.push_back(std::move(below));
    }
    return names;
  }

  [[nodiscard]] arrow::Status Remove(const std::string& name) const {
    return storage_->DeleteFile(Join(root_, name));
  }

 private:
  static std::string Join(const std::string& first, const std::string& second) {
    return first.empty() || second.empty() ? first + second : first + "/" + second;
  }

  // Closing a stream would publish the bytes so far, so a failed upload is aborted.
  [[nodiscard]] arrow::Status Write(const std::string& name,
                                    const std::function<arrow::Status(const Stream&)>& fill) const {
    ARROW_ASSIGN_OR_RAISE(const Stream object, storage_->OpenOutputStream(Join(root_, name)));
    arrow::Status filled = fill(object);
    if (filled.ok()) return object->Close();
    if (!object->Abort().ok()) {
      std::cerr << filled.message() << "\n";
      _exit(1);
    }
    return filled;
  }

  [[nodiscard]] arrow::Status Download(const std::string& name,
                                       const std::filesystem::path& path) const {
    if (path.has_parent_path()) std::filesystem::create_directories(path.parent_path());
    ARROW_ASSIGN_OR_RAISE(const auto object, storage_->OpenInputStream(Join(root_, name)));
    ARROW_ASSIGN_OR_RAISE(const auto file, arrow::io::FileOutputStream::Open(path));
    ARROW_RETURN_NOT_OK(CopyStream(*object, *file));
    if (fsync(file->file_descriptor()) != 0) return arrow::Status::IOError("cannot write ", path);
    return file->Close();
  }

  std::shared_ptr<arrow::fs::S3FileSystem> storage_;
  std::string root_;  // This is the bucket and the prefix.
};

arrow::Status Run(const std::vector<std::string>& words) {
  if (words.size() == 2 && words[1] == "check") return arrow::Status::OK();
  if (words.size() < 3) return arrow::Status::Invalid("usage: URL COMMAND NAME [PATH]");
  const std::string& command = words[1];
  ARROW_ASSIGN_OR_RAISE(const Prefix prefix, Prefix::Open(words[0]));
  if (words.size() == 4) {
    if (command == "put") return prefix.Put(words[2], words[3]);
    if (command == "put-episodes") return prefix.PutEpisodes(words[2], words[3]);
    if (command == "get") return prefix.Get(words[2], words[3]);
  }
  if (command == "find") return prefix.Find(words[2]);
  if (command == "list") {
    ARROW_ASSIGN_OR_RAISE(const auto names, prefix.List(words[2]));
    for (const std::string& name : names) std::cout << name << "\n";
    return std::cout.flush() ? arrow::Status::OK() : arrow::Status::IOError("the disk is full");
  }
  if (command != "remove") return arrow::Status::Invalid("there is no command ", command);
  for (size_t i = 2; i < words.size(); ++i) ARROW_RETURN_NOT_OK(prefix.Remove(words[i]));
  return arrow::Status::OK();
}

}  // namespace

int main(int argc, char** argv) {
  arrow::Status status;
  try {
    status = Run({argv + 1, argv + argc});
  } catch (const std::exception& error) {
    status = arrow::Status::IOError(error.what());
  }
  if (status.ok()) _exit(0);  // The AWS SDK has nothing to save, and is slow to shut down.
  std::cerr << status.message() << "\n";
  _exit(status.IsKeyError() ? 3 : 1);
}
