#include "tools/warpsmith/evaluation/bulk_input.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstring>
#include <limits>
#include <utility>

#include "common/base/utf8.h"
#include "common/model/candidates/candidate.h"
#include "common/model/candidates/edits.h"
#include "common/model/candidates/file_sections.h"
#include "common/model/outcomes/unsupported.h"
#include "common/runtime/files.h"
#include "common/serving/core/reply_json.h"
#include "common/suite/solution_json.h"
#include "common/suite/text_file.h"
#include "common/wire/json_reader.h"
#include "tools/warpsmith/evaluation/answer_names.h"

namespace warpsmith {
namespace {

namespace fs = std::filesystem;

constexpr size_t kMaxFileBytes = 16 << 20;  // a longer text is no candidate anyway
constexpr size_t kMaxAnswerLineBytes = 64 << 20;
constexpr auto kStuck = std::chrono::seconds(1);

// Reads a line as std::getline does, but stops inside one that exceeds kMaxAnswerLineBytes.
bool GetAnswerLine(std::istream& lines, std::string& line) {
  line.clear();
  char part[16 << 10];
  while (line.size() <= kMaxAnswerLineBytes) {
    lines.getline(part, sizeof part);
    const auto count = static_cast<size_t>(lines.gcount());
    if (count == 0) return !line.empty();
    line.append(part, lines.good() ? count - 1 : count);  // The count includes a line feed.
    if (lines.eof()) break;
    if (!lines.good())
      lines.clear();
    else if (line.size() <= kMaxAnswerLineBytes)
      break;
    else
      lines.unget();  // The caller skips to this line feed.
  }
  return true;
}

// Quotes the line from the place at which the parser stops.
std::string DescribeInvalidJson(const std::string& line) {
  constexpr size_t kQuotedBytes = 24;
  if (line.find('\0') != std::string::npos)
    return "not valid JSON: a NUL byte, as in UTF-16; save the file as UTF-8";
  try {
    (void)ParseJsonOrThrow(line);
  } catch (const Json::parse_error& error) {
    if (error.byte > line.size()) return "not valid JSON: the line ends too early";
    const size_t at = std::max<size_t>(error.byte, 1) - 1;
    return fmt::format("not valid JSON at byte {}: {}", at + 1, line.substr(at, kQuotedBytes));
  } catch (const Json::exception& error) {
    return fmt::format("not valid JSON: {}", error.what());
  }
  return "not valid JSON";
}

bool IsCandidateFile(const fs::path& path) {
  return HasExtension(path, ".cu") || HasExtension(path, ".py");
}

}  // namespace

BulkInput::BulkInput(const std::vector<std::string>& paths, std::istream& standard_input,
                     BulkOrder order)
    : standard_input_(&standard_input), order_(order) {
  for (const std::string& path : paths) paths_.push_back({path});
  std::ranges::reverse(paths_);
}

std::optional<BulkItem> BulkInput::Next() {
  if (!items_.empty()) {
    BulkItem item = std::move(items_.front());
    items_.pop_front();
    return item;
  }
  while (true) {
    if (lines_ != nullptr) {
      std::string line;
      if (std::exchange(inside_line_, false))
        lines_->ignore(std::numeric_limits<std::streamsize>::max(), '\n');
      while (GetAnswerLine(*lines_, line)) {
        ++line_;
        inside_line_ = line.size() > kMaxAnswerLineBytes;
        if (inside_line_)
          return BulkItem{
              .index = next_++,
              .source = fmt::format("{}:{}", name_, line_),
              .problem = fmt::format("the line is longer than {} MiB", kMaxAnswerLineBytes >> 20)};
        if (line_ == 1) line = std::string(WithoutByteOrderMark(line));
        if (line.find_first_not_of(" \t\r") != std::string::npos) return ReadLine(line);
      }
      lines_ = nullptr;
    }
    if (paths_.empty()) return std::nullopt;
    const auto [path, in_folder] = std::move(paths_.back());
    paths_.pop_back();
    std::error_code error;
    if (fs::is_directory(path, error)) {
      std::vector<std::string> inside;
      for (const auto& entry : fs::directory_iterator(path, error))
        if (entry.is_directory(error) || IsCandidateFile(entry.path()) ||
            ReadJsonSolution(entry.path()))
          inside.push_back(entry.path());
      std::ranges::sort(inside, [&](const std::string& a, const std::string& b) {
        return order_ == BulkOrder::kText ? a > b : ::strverscmp(a.c_str(), b.c_str()) > 0;
      });
      for (std::string& name : inside) paths_.push_back({std::move(name), true});
    } else if (IsCandidateFile(path)) {
      return ReadKernel(path, in_folder);
    } else if (const auto solution = ReadJsonSolution(path)) {
      BulkItem item{.index = next_++,
                    .source = path,
                    .tasks = {solution->definition},
                    .candidate = solution->candidate.value_or("")};
      if (solution->candidate) return item;
      item.is_unsupported = solution->candidate.error().code == ErrorCode::kMissing;
      item.problem = std::string(item.is_unsupported ? kUnsupportedPrefix : "") +
                     solution->candidate.error().message;
      return item;
    } else if (!Open(path)) {
      return BulkItem{.index = next_++, .source = path, .problem = "cannot be read"};
    }
  }
}

bool BulkInput::Open(const std::string& path) {
  name_ = path == "-" ? "standard input" : path;
  line_ = 0;
  lines_ = standard_input_;
  if (path == "-") return true;
  file_ = std::ifstream(path);
  lines_ = file_ ? &file_ : nullptr;
  return lines_ != nullptr;
}

BulkItem BulkInput::ReadLine(const std::string& line) {
  BulkItem item{.index = next_++, .source = fmt::format("{}:{}", name_, line_)};
  const Result<Json> parsed = ReadJson(line);
  if (!parsed) {
    item.problem = parsed.error().code == ErrorCode::kCorrupt
                       ? DescribeInvalidJson(line)
                       : "the line " + parsed.error().message;
    return item;
  }
  const Json& json = *parsed;
  const auto text = [&](const char* name) { return Member(json, name, Json::value_t::string); };
  const Json* level = Member(json, "level", Json::value_t::number_unsigned);
  const Json* number = Member(json, "problem_id", Json::value_t::number_unsigned);
  if (const Json* task = text("task"))
    item.tasks = {task->get<std::string>()};
  else if (level != nullptr && number != nullptr)
    item.tasks = KernelBenchNames(level->get<uint64_t>(), number->get<uint64_t>());
  const Json *candidate = text("candidate"), *reply = text("reply");
  if (item.tasks.empty() || (candidate == nullptr && reply == nullptr))
    item.problem =
        R"(not a line like {"task": "softmax_rows", "candidate": "..."}, or with "reply")";
  else if (candidate != nullptr)
    item.candidate = candidate->get<std::string>();
  else
    item.candidate = CandidateAfterEdits(reply->get<std::string>());
  return item;
}

BulkItem BulkInput::ReadKernel(const fs::path& path, bool in_folder) {
  BulkItem item{.index = next_++, .source = path, .tasks = KernelBenchNames(path.stem().string())};
  if (auto text = ReadFile(path, kMaxFileBytes))
    item.candidate = UncommentOtherFiles(*text);
  else
    item.problem = text.error().message;
  if (!item.tasks.empty()) return item;
  item.tasks = {path.stem(), path.parent_path().filename()};
  item.may_be_script = in_folder && HasExtension(path, ".py") &&
                       TopLevelEntry(item.candidate) != PythonEntry::kModelNew;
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
