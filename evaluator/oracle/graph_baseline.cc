#include "evaluator/oracle/graph_baseline.h"

#include <dlfcn.h>

#include <optional>
#include <utility>

#include "common/runtime/install.h"
#include "evaluator/oracle/captured_graph.h"

namespace warpsmith {
namespace {

Result<CaptureGraph*> OpenLibrary() {
  void* library = dlopen((ProgramDirectory() / kGraphsLibrary).c_str(), RTLD_NOW | RTLD_LOCAL);
  void* capture = library == nullptr ? nullptr : dlsym(library, kCaptureGraph);
  if (capture != nullptr) return reinterpret_cast<CaptureGraph*>(capture);
  const char* why = dlerror();
  return Fail(ErrorCode::kMissing, std::string("CUDA graphs cannot be made (") +
                                       (why == nullptr ? kGraphsLibrary : why) +
                                       "): build or install all of Warpsmith");
}

struct CapturedRun {
  BoundReference bound;  // its arguments are the graph's
  std::unique_ptr<CapturedGraph> graph;
  Values results;  // where each replay writes them
};

class Graphs : public Baseline {
 public:
  explicit Graphs(std::vector<CapturedRun> sets) : sets_(std::move(sets)) {}
  void Renew(size_t set) override { sets_.at(set).bound.Renew(); }
  Result<Values> Run(size_t set) override {
    std::string why;
    if (!sets_.at(set).graph->Replay(why)) return Fail(ErrorCode::kUnavailable, why);
    return sets_[set].results;
  }

 private:
  const std::vector<CapturedRun> sets_;
};

class GraphKind : public BaselineKind {
 public:
  explicit GraphKind(int device_index) : device_index_(device_index) {}
  std::string name() const override { return "graph"; }

  Result<std::unique_ptr<Baseline>> MakeReady(const BaselineCase& of) override {
    static const auto capture = OpenLibrary();
    if (!capture) return tl::unexpected(capture.error());
    std::vector<CapturedRun> sets;
    for (const auto& inputs : of.inputs) {
      CapturedRun made;
      ASSIGN_OR_RETURN(made.bound, of.reference.Bind(of.timed_case.dims, inputs));
      std::optional<Error> failed;
      const auto run = [&] {
        auto results = made.bound.Run();
        if (results)
          made.results = std::move(*results);
        else if (!failed)
          failed = results.error();
      };
      std::string why;
      made.graph.reset((*capture)(device_index_, run, why));
      if (failed) why = failed->message;
      if (failed || !made.graph)
        return Fail(ErrorCode::kInvalidInput,
                    "the reference cannot be captured in a CUDA graph, for example because it "
                    "synchronizes: " +
                        why);
      sets.push_back(std::move(made));
    }
    return std::make_unique<Graphs>(std::move(sets));
  }

 private:
  const int device_index_;
};

}  // namespace

std::unique_ptr<BaselineKind> GraphBaseline(int device_index) {
  return std::make_unique<GraphKind>(device_index);
}

}  // namespace warpsmith
