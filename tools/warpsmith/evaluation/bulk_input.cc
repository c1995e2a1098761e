#include "tools/warpsmith/evaluation/bulk_input.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <utility>

#include "common/runtime/files.h"
#include "common/wire/json.h"

namespace warpsmith {
namespace {

namespace fs = std::filesystem;

constexpr size_t kMaxFileBytes = 16 << 20;  // a longer text is no candidate anyway
constexpr auto kStuck = std::chrono::seconds(1);

}  // namespace

BulkInput::BulkInput(std::vector<std::string> paths, std::istream& standard_input)
    : paths_(std::move(paths)), standard_input_(standard_input) {
  std::ranges::reverse(paths_);
}

std::optional<BulkItem> BulkInput::Next() {
  while (true) {
    if (lines_ != nullptr) {
      std::string line;
      while (std::getline(*lines_, line)) {
        ++line_;
        if (line.find_first_not_of(" \t\r") != std::string::npos) return ReadLine(line);
      }
      lines_ = nullptr;
    }
    if (paths_.empty()) return std::nullopt;
    const std::string path = std::move(paths_.back());
    paths_.pop_back();
    std::error_code error;
    if (fs::is_directory(path, error)) {
      std::vector<std::string> inside;
      for (const auto& entry : fs::directory_iterator(path, error))
        if (entry.is_directory(error) || entry.path().extension() == ".cu")
          inside.push_back(entry.path());
      std::ranges::sort(inside, std::greater<>());
      std::ranges::move(inside, std::back_inserter(paths_));
    } else if (path != "-" && fs::path(path).extension() == ".cu") {
      return ReadKernel(path);
    } else if (!Open(path)) {
      return BulkItem{.index = next_++, .source = path, .problem = "cannot be read"};
    }
  }
}

bool BulkInput::Open(const std::string& path) {
  name_ = path == "-" ? "standard input" : path;
  line_ = 0;
  lines_ = &standard_input_;
  if (path == "-") return true;
  file_ = std::ifstream(path);
  lines_ = file_ ? &file_ : nullptr;
  return lines_ != nullptr;
}

BulkItem BulkInput::ReadLine(const std::string& line) {
  BulkItem item{.index = next_++, .source = fmt::format("{}:{}", name_, line_)};
  const Json json = Json::parse(line, nullptr, /*allow_exceptions=*/false);
  const auto text = [&](const char* member) -> const std::string* {
    const auto found = json.is_object() ? json.find(member) : json.end();
    return found == json.end() ? nullptr : found->get_ptr<const std::string*>();
  };
  const std::string *task = text("task"), *candidate = text("candidate");
  if (task == nullptr || candidate == nullptr) {
    item.problem = R"(not a line like {"task": "softmax_rows", "candidate": "..."})";
    return item;
  }
  item.tasks = {*task};
  item.candidate = *candidate;
  return item;
}

BulkItem BulkInput::ReadKernel(const fs::path& path) {
  BulkItem item{.index = next_++, .source = path};
  item.tasks = {path.stem(), path.parent_path().filename()};
  if (auto text = ReadFile(path, kMaxFileBytes))
    item.candidate = std::move(*text);
  else
    item.problem = text.error().message;
  return item;
}

BulkReader::BulkReader(BulkInput input)
    : shared_(std::make_shared<Shared>(std::move(input))), thread_([shared = shared_] {
        while (auto item = shared->input.Next())
          if (!shared->items.Push(std::move(*item))) break;
        shared->items.Close();
        shared->ended.set_value();
      }) {}

BulkReader::~BulkReader() {
  shared_->items.Close();
  if (shared_->ended.get_future().wait_for(kStuck) == std::future_status::ready)
    thread_.join();
  else
    thread_.detach();
}

}  // namespace warpsmith
