// Any number of candidates of many tasks, judged by a coordinator's workers: sent in lists of some
// dozens, a bounded number of them under way, and each told as soon as its list has ended. So
// memory does not grow with their number, here nor at the coordinator.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "common/client/client.h"
#include "common/model/tasks/task.h"
#include "tools/warpsmith/evaluation/bulk_input.h"

namespace warpsmith {

struct BulkOptions {
  EvaluationJob like;  // depth, profile and claim of all
  std::string device = "auto";
  Duration deadline{};  // of each list
  // Called so, the same candidates are the same lists: what was judged is not judged again. Empty:
  // all are new, and what comes slowly does not wait until a list is full.
  std::string name = {};
  size_t list = 32;       // candidates at most in one
  size_t at_once = 2048;  // that are held here and by the coordinator
  // The submission keys of unnamed jobs start with this word.
  std::string key_prefix = "batch";
};

class Bulk {
 public:
  // `tell` gets whole lines of JSON, and ends it all with an error; `notice` is for people;
  // `stopped` is asked while there is nothing to do but wait, for so long.
  struct World {
    std::function<Status(const std::string& lines)> tell;
    std::function<void(const std::string& line)> notice;
    std::function<bool(Duration wait)> stopped;
    // If it is set, it receives each result as data, and `tell` is not called.
    std::function<Status(const BulkItem&, const Result<Evaluation>&)> take = {};
  };
  Bulk(Client& client, std::vector<Task> tasks, BulkOptions options, World world);

  // The exit status: 0 each has a verdict; 2 some could not be read; 4 some have none. An error
  // ends it, as does a list of it that somebody cancels, and cancels what is under way where it has
  // no name.
  Result<int> Run(BulkInput input);
  std::string Summary() const;
  // Returns whether the input had no candidate.
  [[nodiscard]] bool empty() const { return outcomes_.empty(); }

 private:
  struct List {
    TaskPtr task;
    std::vector<BulkItem> items = {};  // once it is sent, without their texts
    size_t bytes = 0;
    std::string key = {};  // of what has no name: the same when it is sent again
    JobId job = {};
    bool seen_under_way = false;
  };
  Result<int> Judge(BulkReader& reader);
  Status Take(BulkItem item);
  // Returns the end of the error message for an unknown task name.
  std::string Suggestion(const std::string& name);
  // What is full, or must not wait any longer, is to be sent.
  void Pack(uint64_t task);
  void PackLargest();
  Status Send();
  SubmitEvaluation RequestFor(const List& list) const;
  // Whether a list has ended.
  Result<bool> Collect();
  Status Tell(const List& list, const JobStatus& status);
  Status Refuse(const BulkItem& item, const std::string& why,
                ErrorCode code = ErrorCode::kInvalidInput);
  // Whether it is tried again: the coordinator starts anew, its disk is full or slow, a quota used
  // up.
  bool Passes(const Error& error);
  // Before all is judged.
  Error Stop(const std::string& why);
  // Its lists that go on all the same.
  size_t CancelSent(bool tell);

  Client& client_;
  std::map<std::string, TaskPtr> tasks_;            // by all their names
  std::map<std::string, std::string> suggestions_;  // by unknown name
  BulkOptions options_;
  World world_;
  std::map<uint64_t, List> waiting_;  // by the task's number
  size_t waiting_items_ = 0;
  std::deque<List> packed_;
  std::vector<List> sent_;
  size_t held_ = 0;  // candidates in all of these
  TimePoint send_at_{};
  std::string noticed_;
  int exit_ = 0;
  std::map<std::string, int64_t> outcomes_;
};

}  // namespace warpsmith
