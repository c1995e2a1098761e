#include "evaluator/shell/compiler_pool.h"

#include <fmt/format.h>

#include <algorithm>
#include <mutex>
#include <string_view>
#include <utility>

#include "common/base/clock.h"
#include "common/model/candidates/file_sections.h"
#include "common/model/outcomes/outcome.h"
#include "common/model/outcomes/unsupported.h"
#include "common/net/frame_socket.h"
#include "common/runtime/log.h"
#include "common/runtime/sha256.h"
#include "common/runtime/suspension.h"
#include "common/wire/known.h"
#include "evaluator/core/compiled.h"
#include "evaluator/shell/compile_meter.h"
#include "evaluator/shell/compiler_identity.h"

namespace warpsmith {
namespace {

constexpr size_t kMaxTextsWaiting = 65536;
constexpr int kCompilerFd = 3;
constexpr uint64_t kScratchBytes = 16 << 20;  // a candidate's files, with room to spare
constexpr Duration kCompilerSendLimit = std::chrono::seconds(10);
// A compiler that has not had its CPU time after so many times its limit is on a starved machine.
constexpr int kStarvationFactor = 10;

SharedCompileResult WorkerLost() {
  return Outcome(Infrastructure{InfrastructureKind::kWorkerLost, "the evaluator stops"});
}

// A source can break the linker or a system header, which looks like a broken toolchain.
bool MayComeFromSource(const Outcome& outcome) {
  const auto* failure = std::get_if<Infrastructure>(&outcome);
  return failure != nullptr && !failure->provoked && !IsPermanent(failure->kind) &&
         failure->kind != InfrastructureKind::kWorkerLost &&
         failure->kind != InfrastructureKind::kTooNoisy;
}

// The kernel's out-of-memory killer, or a worker with less memory than others, may have caused
// these.
bool MayComeFromMachine(const Outcome& outcome) {
  return IsInfrastructure(outcome) || CauseOf(outcome) == Cause::kCompiler ||
         CauseOf(outcome) == Cause::kCompilerMemory;
}

// Returns an order for a known-good source of the same form, without PyTorch's headers.
CompileOrder ControlLike(const CompileOrder& like) {
  CompileOrder control = like;
  control.launched_kernels.clear();
  control.text = like.form == CandidateForm::kPlan ? kControlCandidate : kControlLauncher;
  if (like.form != CandidateForm::kPlan) control.form = CandidateForm::kLauncher;
  if (like.triton) control.triton = ControlTritonKernel();
  return control;
}

std::string Ending(std::optional<ExitReport> exit) {
  if (!exit) return "it could not be killed";
  if (exit->signal != 0) return "signal " + std::to_string(exit->signal);
  return "status " + std::to_string(exit->status);
}

}  // namespace

// One child and its thread's view of it. Only Shutdown and pid are called from other threads.
class CompilerPool::Compiler {
 public:
  Compiler(CompilerPool& pool, int number)
      : options_(pool.options_),
        scratch_(pool.scratch_),
        budget_(pool.budget_),
        watch_(pool.watch_),
        number_(number) {}
  ~Compiler() { End(); }

  // What came of one request.
  struct Gone {
    std::string how;
  };
  struct TooLate {};
  struct Starved {};
  struct TooLarge {
    uint64_t limit_bytes = 0;
  };
  using Answer = std::variant<CompileReply, Gone, TooLate, Starved, TooLarge, Error>;

  Answer Ask(const CompileRequest& request, const PyTorchHeaders* headers) {
    // A source that uses CUTLASS gets a child of its own, with higher limits.
    const bool large =
        request.device_kind == DeviceKind::kCuda && MentionsCutlassHeader(request.text);
    const bool triton = request.triton.has_value();
    if (large || triton != std::exchange(triton_, triton)) End();
    if (headers != nullptr && headers != std::exchange(headers_, headers)) End();
    int time_factor = large ? kCutlassTimeFactor : 1;
    if (headers != nullptr) time_factor += kUnprecompiledTimeFactor;
    const uint64_t share = options_.share_bytes;
    const uint64_t largest_loan = std::min(
        options_.budget_bytes, (large ? kCutlassMemoryFactor : 1) * kCompileLimitBytes - share);
    MemoryBudget::Loan loan(budget_);
    const auto borrow = [&](uint64_t used_bytes) {
      (void)loan.TryGrowTo(std::min(used_bytes / share * share, largest_loan));
      return share + loan.bytes();
    };
    for (;;) {
      if (Status started = EnsureStarted(large); !started) return started.error();
      if (stopped()) return Gone{"stopped"};
      MemoryWatch::Guard guard(watch_, pid(), {.bytes = share + loan.bytes(), .raise = borrow});
      Answer answer = Exchange(request, options_.limits.compile * time_factor);
      const bool killed = guard.Finish();
      // An idle child may keep what it has allocated, so it must not outlive its loan.
      if (killed || large || loan.bytes() > 0 || ++uses_ >= options_.limits.compiler_uses) End();
      if (!killed) return answer;
      if (loan.bytes() == largest_loan) return TooLarge{share + largest_loan};
      loan.WaitFor(largest_loan);
    }
  }
  uint64_t last_request() const { return last_request_; }
  // Returns the time that has counted toward the last request's limit.
  [[nodiscard]] Duration charged() const { return charged_; }

  void End() {
    std::lock_guard lock(mutex_);
    child_ = Subprocess();
    socket_ = FrameSocket();
    std::error_code ignored;
    if (!folder_.empty()) std::filesystem::remove_all(folder_, ignored);
    folder_.clear();
  }

  // Ends a wait of the compiler's own thread.
  void Shutdown() {
    std::lock_guard lock(mutex_);
    stopped_ = true;
    if (socket_.valid()) socket_.Shutdown();
  }
  int pid() const {
    std::lock_guard lock(mutex_);
    return child_.pid();
  }

 private:
  Answer Exchange(CompileRequest request, Duration limit) {
    request.id = ++last_id_;
    last_request_ = request.id;
    charged_ = {};
    if (!socket_.Send(Encode(request), {}, kCompilerSendLimit)) return Gone{HowItEnded()};
    CompileMeter meter(pid());
    Result<Frame> frame = socket_.Receive(CompileMeter::kPeriod);
    while (!frame && frame.error().code == ErrorCode::kTimeout) {
      meter.Sample();
      charged_ = meter.charged();
      if (charged_ > limit || meter.waited() > kStarvationFactor * limit) {
        End();
        return charged_ > limit ? Answer(TooLate{}) : Starved{};
      }
      frame = socket_.Receive(CompileMeter::kPeriod);
    }
    if (!frame) {
      if (frame.error().code == ErrorCode::kUnavailable) return Gone{HowItEnded()};
      End();
      return frame.error();
    }
    Result<CompileReply> reply = DecodeKnown<CompileReply>(frame->bytes);
    if (!reply) {
      End();
      return reply.error();
    }
    return *std::move(reply);
  }

  Status EnsureStarted(bool large) {
    if (socket_.valid()) return {};
    std::string name = std::to_string(number_) + "-" + std::to_string(++generation_);
    ASSIGN_OR_RETURN(auto ends, FrameSocket::MakePair());
    std::filesystem::path folder = scratch_ / name;
    RETURN_IF_ERROR(MakeDirectories(folder));
    SubprocessOptions start{.argv = {options_.program.string(), "--fd", std::to_string(kCompilerFd),
                                     "--temp", folder.string()},
                            .fds = {{kCompilerFd, ends.second.fd()}},
                            .stdout_path = "/dev/null",
                            .cores = options_.cores};
    if (number_ == 0 && generation_ == 1) start.argv.push_back("--announce");
    if (large) start.argv.push_back("--large");
    if (triton_) start.argv.emplace_back("--triton");
    if (headers_ != nullptr) start.argv.insert(start.argv.end(), {"--pytorch", headers_->folder()});
    if (!options_.log_directory.empty()) {
      start.stderr_path = options_.log_directory / "compiler.log";
    }
    Result<Subprocess> child = Subprocess::Start(start);
    if (!child) return tl::unexpected(child.error());
    std::lock_guard lock(mutex_);
    folder_ = folder;
    child_ = *std::move(child);
    socket_ = std::move(ends.first);
    uses_ = 0;
    return {};
  }

  bool stopped() const {
    std::lock_guard lock(mutex_);
    return stopped_;
  }

  std::string HowItEnded() {
    std::string how = Ending(child_.Wait(std::chrono::seconds(1)));
    End();
    return how;
  }

  const Options& options_;
  const std::filesystem::path scratch_;
  MemoryBudget& budget_;
  MemoryWatch& watch_;
  const int number_;
  int generation_ = 0;
  int uses_ = 0;
  bool triton_ = false;                      // Triton's compiler has a sandbox of its own.
  const PyTorchHeaders* headers_ = nullptr;  // The sandbox holds these headers.
  uint64_t last_id_ = 0;
  uint64_t last_request_ = 0;
  Duration charged_{};
  mutable std::mutex mutex_;  // guards the replacement of what follows
  std::filesystem::path folder_;
  Subprocess child_;
  FrameSocket socket_;
  bool stopped_ = false;
};

CompilerPool::CompilerPool(Options options)
    : options_(std::move(options)),
      cache_(options_.limits.cache_bytes,
             options_.cache_directory.empty()
                 ? nullptr
                 : std::make_unique<FileCache>(options_.cache_directory,
                                               options_.limits.cache_file_bytes)),
      budget_(options_.budget_bytes),
      queue_(kMaxTextsWaiting) {}

Result<std::unique_ptr<CompilerPool>> CompilerPool::Start(Options options) {
  std::unique_ptr<CompilerPool> pool(new CompilerPool(std::move(options)));
  ASSIGN_OR_RETURN(pool->identity_, CompilerIdentity(pool->options_.program));
  pool->scratch_ = pool->options_.scratch_directory;
  if (pool->scratch_.empty()) {
    ASSIGN_OR_RETURN(pool->own_scratch_, TempDirectory::Make("warpsmith-compile-"));
    pool->scratch_ = pool->own_scratch_.path();
  }
  std::error_code error;  // a compiler's child works in another folder than this process
  pool->scratch_ = std::filesystem::absolute(pool->scratch_, error);
  for (int i = 0; i < pool->options_.compilers; ++i) {
    pool->compilers_.push_back(std::make_unique<Compiler>(*pool, i));
  }
  for (auto& compiler : pool->compilers_) {
    pool->threads_.emplace_back([pool = pool.get(), compiler = compiler.get()] {
      while (std::optional<Item> item = pool->queue_.Pop()) {
        item->done(pool->Serve(*compiler, item->order));
      }
      // The child goes with the thread that started it.
      compiler->End();
    });
  }
  return pool;
}

CompilerPool::~CompilerPool() {
  stopping_ = true;
  queue_.Close();
  for (auto& compiler : compilers_) compiler->Shutdown();
  threads_.clear();
}

void CompilerPool::Submit(CompileOrder order, std::function<void(CompileDone)> done) {
  queue_.Push({std::move(order), std::move(done)});
}

std::vector<int> CompilerPool::ChildPids() const {
  std::vector<int> pids;
  for (const auto& compiler : compilers_) {
    if (compiler->pid() > 0) pids.push_back(compiler->pid());
  }
  return pids;
}

Result<const PyTorchHeaders*> CompilerPool::HeadersFor(const CompileOrder& order) {
  if (order.form != CandidateForm::kModelNew || order.triton || order.text == kNoExtension)
    return nullptr;
  const int standard = CxxStandardOf(order.text);
  const std::lock_guard lock(headers_mutex_);
  if (!headers_by_standard_.contains(standard)) {
    const std::filesystem::path cache = PyTorchHeaderCache(scratch_ / "pytorch_headers");
    MemoryBudget::Loan loan(budget_);
    loan.WaitFor(kCompileLimitBytes - options_.share_bytes);
    ASSIGN_OR_RETURN(PyTorchHeaders headers, PyTorchHeaders::Prepare(cache, standard, stopping_));
    headers_by_standard_.emplace(standard, std::move(headers));
  }
  return &headers_by_standard_.at(standard);
}

std::string CompilerPool::KeyOf(const CompileOrder& order, const PyTorchHeaders* headers) const {
  Sha256 digest;
  for (const std::string& part :
       {identity_, std::string(ToString(order.device_kind)), order.architecture, order.toolkit,
        std::string(ToString(order.form)), order.text, order.launched_kernels,
        std::string(order.counts_work ? "counts" : ""),
        headers != nullptr ? headers->folder().filename().string() : std::string(),
        order.triton ? Encode(CompileRequest{.triton = order.triton}) : std::string()}) {
    digest.Update(std::to_string(part.size()) + ":");
    digest.Update(part);
  }
  return digest.Finish();
}

CompileDone CompilerPool::Serve(Compiler& compiler, const CompileOrder& order) {
  CompileDone done = ServeForItsDevice(compiler, order);
  const auto* outcome = std::get_if<Outcome>(&done.result);
  // A mention of CUTLASS would give a compile bomb the GPU compiler's longer time limit.
  if (outcome == nullptr || !std::holds_alternative<Timeout>(*outcome) ||
      order.device_kind != DeviceKind::kHost || order.triton || MentionsCutlassHeader(order.text))
    return done;
  CompileOrder for_gpu = order;
  for_gpu.device_kind = DeviceKind::kCuda;
  for_gpu.architecture = "sm_90a";  // The reply names this variant, and must match the request.
  for_gpu.counts_work = false;
  const CompileDone second = ServeForItsDevice(compiler, for_gpu);
  if (stopping_) return {WorkerLost()};
  done.ms += second.ms;
  if (!std::holds_alternative<Outcome>(second.result))
    done.result = Outcome(
        UnsupportedOnHost("code that NVRTC compiles within the time limit and g++ does not"));
  return done;
}

CompileDone CompilerPool::ServeForItsDevice(Compiler& compiler, const CompileOrder& order) {
  if (stopping_) return {WorkerLost()};
  std::string refused = order.triton ? "" : RefuseText(order.text);
  if (!refused.empty()) return {Outcome(Rejected{refused})};
  const Result<const PyTorchHeaders*> headers = HeadersFor(order);
  if (stopping_) return {WorkerLost()};
  if (!headers)
    return {Outcome(Infrastructure{InfrastructureKind::kDriver, headers.error().message})};
  std::string key = KeyOf(order, *headers);
  if (!order.fresh) {
    if (std::optional<SharedCompileResult> known = cache_.Find(key)) return {*std::move(known)};
  }
  // An earlier text may have taken the child over: a confirmation gets a fresh one.
  if (order.fresh) compiler.End();
  const Duration suspended = SuspendedTime();
  TimePoint begin = SystemClock().Now();
  SharedCompileResult result = Compile(compiler, order, *headers);
  double ms = std::chrono::duration<double, std::milli>(SystemClock().Now() - begin).count();
  const double charged_ms = std::chrono::duration<double, std::milli>(compiler.charged()).count();
  auto* outcome = std::get_if<Outcome>(&result);
  if (!outcome && !order.triton) sound_ = true;
  const Blame blame = outcome ? WhomItBlames(*outcome) : Blame::kNobody;
  if (blame == Blame::kMachine || (blame == Blame::kText && !sound_)) {
    if (auto fault = FindFault(compiler, order)) return {Outcome(*std::move(fault)), ms};
    if (!order.triton) sound_ = true;
  }
  if (outcome && MayComeFromSource(*outcome))
    std::get<Infrastructure>(*outcome).provoked = CompilesControl(compiler, order, *headers);
  if (!outcome || !(MayComeFromMachine(*outcome) || SuspendedTime() != suspended))
    cache_.Add(key, result);
  return {std::move(result), ms, charged_ms};
}

bool CompilerPool::CompilesControl(Compiler& compiler, const CompileOrder& like,
                                   const PyTorchHeaders* headers) {
  compiler.End();
  CompileOrder control = ControlLike(like);
  if (headers != nullptr) {
    control.form = CandidateForm::kModelNew;
    control.text = JoinedFile("control.cu", "#include <torch/extension.h>\n" + control.text);
  }
  return !std::holds_alternative<Outcome>(Compile(compiler, control, headers));
}

std::optional<Infrastructure> CompilerPool::FindFault(Compiler& compiler,
                                                      const CompileOrder& like) {
  compiler.End();  // with whatever the text has left in its folder
  std::error_code error;
  const auto space = std::filesystem::space(scratch_, error);
  const uint64_t free = error ? kScratchBytes : space.available;
  const std::string make_room =
      "make room there, or set TMPDIR (a worker: its directory) to a place with more";
  if (free < kScratchBytes) {
    return Infrastructure{InfrastructureKind::kDisk,
                          "compilers work in " + scratch_.string() + ", which has " +
                              std::to_string(free >> 10) + " KiB left: " + make_room};
  }
  const SharedCompileResult result = Compile(compiler, ControlLike(like));
  const auto* outcome = std::get_if<Outcome>(&result);
  if (!outcome) return std::nullopt;
  if (const auto* known = std::get_if<Infrastructure>(outcome)) return *known;
  const auto* refused = std::get_if<CompileError>(outcome);
  std::string why = refused ? refused->log.substr(0, refused->log.find('\n')) : Describe(*outcome);
  if (why.empty()) why = "no output";
  LogWarn("compiler_unsound", {{"why", why}});
  // The device still serves CUDA, so this is no failure of the driver.
  if (like.triton)
    return Infrastructure{InfrastructureKind::kInternal,
                          "Triton fails on a known-good kernel (" + why +
                              "): check its installation and the load of this machine"};
  return Infrastructure{
      InfrastructureKind::kDriver,
      "this machine's compiler fails on a known-good candidate (" + why +
          "): check that g++ works here, that no limit (ulimit -a) blocks it, and that " +
          scratch_.string() + " has room; `warpsmith doctor` tries it again"};
}

// What follows a candidate into a second, fresh child is the candidate's own doing.
SharedCompileResult CompilerPool::Compile(Compiler& compiler, const CompileOrder& order,
                                          const PyTorchHeaders* headers) {
  std::string died, lied;
  for (int attempt = 0; attempt < 2; ++attempt) {
    CompileRequest request{.text = order.text,
                           .device_kind = order.device_kind,
                           .architecture = order.architecture,
                           .form = order.form,
                           .triton = order.triton,
                           .launched_kernels = order.launched_kernels,
                           .counts_work = order.counts_work};
    Compiler::Answer answer = compiler.Ask(request, headers);
    if (stopping_) return WorkerLost();
    if (std::holds_alternative<Compiler::TooLate>(answer)) {
      return Outcome(Timeout{Stage::kCompile});
    }
    if (std::holds_alternative<Compiler::Starved>(answer))
      return Outcome(Infrastructure{
          InfrastructureKind::kTooNoisy,
          "the compiler got less than a tenth of a core; reduce the load of this machine"});
    if (const auto* large = std::get_if<Compiler::TooLarge>(&answer))
      return Outcome(ResourceError{
          fmt::format("the compiler exceeded its memory limit of {} MiB on this worker",
                      large->limit_bytes >> 20),
          Cause::kCompilerMemory});
    if (auto* gone = std::get_if<Compiler::Gone>(&answer)) {
      died = gone->how;
      LogWarn("compiler_died", {{"how", died}});
      continue;
    }
    if (auto* error = std::get_if<Error>(&answer)) {
      if (error->code != ErrorCode::kCorrupt) {
        bool full = error->code == ErrorCode::kExhausted;
        auto kind = full ? InfrastructureKind::kDisk : InfrastructureKind::kInternal;
        return Outcome(Infrastructure{kind, "no compiler: " + error->message});
      }
      lied = error->message;
      continue;
    }
    auto& reply = std::get<CompileReply>(answer);
    request.id = compiler.last_request();
    std::string problem = CheckReply(request, reply);
    if (!problem.empty()) {
      lied = problem;
      compiler.End();
      continue;
    }
    answered_ = true;
    if (auto* outcome = std::get_if<Outcome>(&reply.result)) {
      // The machine may have killed one of the compiler's tools.
      if (attempt == 0 && CauseOf(*outcome) == Cause::kCompiler) {
        compiler.End();
        continue;
      }
      if (auto* error = std::get_if<CompileError>(outcome)) {
        error->log = CutLog(std::move(error->log), options_.limits.log_bytes);
      }
      return std::move(*outcome);
    }
    auto& compiled = std::get<CompiledCandidate>(reply.result);
    compiled.log = CutLog(std::move(compiled.log), options_.limits.log_bytes);
    return std::make_shared<const CompiledCandidate>(std::move(compiled));
  }
  if (!lied.empty()) {
    LogWarn("compiler_lied", {{"why", lied}});
    if (answered_) {
      return Outcome(
          Violation{ViolationKind::kDisturbs, "the compiler's reply was invalid twice: " + lied});
    }
    return Outcome(
        Infrastructure{InfrastructureKind::kInternal, "the compiler's reply is invalid: " + lied});
  }
  if (answered_) {
    return Outcome(ResourceError{"the compiler crashed twice on this candidate (" + died +
                                     "): it exceeded its memory or time limit",
                                 Cause::kCompiler});
  }
  return Outcome(Infrastructure{InfrastructureKind::kInternal,
                                "the compiler crashes at startup (" + died + ")"});
}

}  // namespace warpsmith
