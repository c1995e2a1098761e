// Candidates of many tasks, read one at a time: lines of JSON, kernels, and folders of them.
#pragma once

#include <cstdint>
#include <deque>
#include <filesystem>
#include <fstream>
#include <future>
#include <istream>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "common/runtime/bounded_queue.h"

namespace warpsmith {

struct BulkItem {
  uint64_t index = 0;                   // in the order of reading, from 0
  std::string source = {};              // "kernels.jsonl:17", or a file
  std::vector<std::string> tasks = {};  // what names its task; the first one that is known does
  std::string candidate = {};
  std::string problem = {};  // why it cannot be read; empty: it was
  // A Python file in a folder may be a user's script, so it is skipped unless it names a task.
  bool may_be_script = false;
  bool is_unsupported = false;  // `problem` names a language that Warpsmith lacks.
};

// Describes the inputs, for the error message when there is no candidate.
constexpr std::string_view kBulkInputForms =
    "name each file TASK.cu, TASK.py, TASK/ANYTHING.cu, TASK/ANYTHING.py or "
    "level_L_problem_P_sample_S_kernel.py, or pass solutions in JSON or a file of JSON lines";

// The order of a folder's entries. `batch` needs kText, on which its indexes and the keys of a
// named batch depend. kNumbersByValue puts `sample_2` before `sample_10`.
enum class BulkOrder : uint8_t { kText, kNumbersByValue };

// Reads files of JSON lines or the standard input ("-"), the files of kBulkInputForms, and folders
// of these, in the order of their names. A line has `task`, or KernelBench's `level` and
// `problem_id`. It also has a bare `candidate`, or a model's whole `reply`.
class BulkInput {
 public:
  explicit BulkInput(const std::vector<std::string>& paths, std::istream& standard_input,
                     BulkOrder order = BulkOrder::kText);
  explicit BulkInput(std::deque<BulkItem> items) : items_(std::move(items)) {}
  // Nothing: there are no more.
  std::optional<BulkItem> Next();

 private:
  bool Open(const std::string& path);
  BulkItem ReadLine(const std::string& line);
  BulkItem ReadKernel(const std::filesystem::path& path, bool in_folder);

  struct Path {
    std::string name;
    bool in_folder = false;
  };
  std::deque<BulkItem> items_;  // These were given instead of paths.
  std::vector<Path> paths_;     // the next one last
  std::istream* standard_input_ = nullptr;
  BulkOrder order_ = BulkOrder::kText;
  std::ifstream file_;
  std::istream* lines_ = nullptr;  // being read
  std::string name_;               // of it
  uint64_t line_ = 0;
  bool inside_line_ = false;  // The rest of a line that is too long is still unread.
  uint64_t next_ = 0;
};

// Reads ahead on a thread of its own, so that a slow pipe holds up nobody. A read that does not
// return (of a pipe that nobody ends) goes with the process.
class BulkReader {
 public:
  explicit BulkReader(BulkInput input);
  ~BulkReader();
  // Nothing: none is there now.
  std::optional<BulkItem> Next() { return shared_->items.TryPop(); }
  // All has been read and taken.
  bool done() const { return shared_->items.closed() && shared_->items.size() == 0; }

 private:
  struct Shared {
    BulkInput input;
    BoundedQueue<BulkItem> items{64};
    std::promise<void> ended = {};
  };
  std::shared_ptr<Shared> shared_;
  std::thread thread_;
};

}  // namespace warpsmith
