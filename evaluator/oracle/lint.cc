#include "evaluator/oracle/lint.h"

#include <algorithm>
#include <array>
#include <memory>
#include <optional>
#include <utility>

#include "common/base/random.h"
#include "common/suite/task_shapes.h"
#include "evaluator/judgement/verdict.h"
#include "evaluator/oracle/bounds.h"
#include "evaluator/oracle/comparator.h"
#include "evaluator/oracle/guesses.h"
#include "evaluator/oracle/index_targets.h"
#include "evaluator/oracle/reference_slices.h"
#include "evaluator/oracle/tolerances.h"
#include "evaluator/oracle/torch_memory.h"
#include "evaluator/oracle/torch_values.h"
#include "evaluator/oracle/unspecified_values.h"
#include "evaluator/oracle/write_conflicts.h"

namespace warpsmith {
namespace {

using Part = TaskProblem::Part;

constexpr uint64_t kLintSeed = 0x117, kOtherSeed = 0x711;
constexpr uint64_t kContents = 3;
constexpr int kTimingTries = 3;

// Returns the smallest timed case with the most inputs. If the task has been reduced to cases that
// are not timed, it returns the largest of them.
size_t CaseToLint(const Task& task, DeviceKind kind) {
  const auto& cases = CasesOf(task, kind);
  size_t best = 0;
  double best_size = -1;
  bool best_timed = false;
  std::ptrdiff_t best_omitted = 0;
  for (size_t i = 0; i < cases.size(); ++i) {
    const auto buffers = TaskBuffers(task, cases[i].dims);
    if (!buffers) continue;
    double size = 0;
    for (const BufferSpec& buffer : *buffers) size += static_cast<double>(BytesOf(buffer));
    const bool timed = cases[i].role != CaseRole::kEdge;
    const auto omitted = std::ranges::count(*buffers, true, &BufferSpec::absent);
    const bool better = timed != best_timed       ? timed
                        : omitted != best_omitted ? omitted < best_omitted
                        : timed                   ? size < best_size
                                                  : size > best_size;
    if (best_size < 0 || better) {
      best = i;
      best_size = size;
      best_timed = timed;
      best_omitted = omitted;
    }
  }
  return best;
}

std::string Quoted(const std::string& name) { return "`" + name + "`"; }

// The author of a KernelBench problem edits Python, in which a suite's fields do not exist.
std::string Advice(const Task& task, const std::string& for_suite, const std::string& for_problem) {
  return task.problem ? for_problem : for_suite;
}
constexpr const char* kChangeProblemInputs =
    "change the values that get_inputs() returns, or the model's initial weights";

// A protocol's tolerance can hide one small bias of a problem whose output is well checked. Only an
// input without any effect makes the problem unusable.
OutputSpec AtImportedTolerance(const Task& task, size_t output) {
  OutputSpec spec = task.outputs[output];
  if (!task.problem || !spec.atol) return spec;
  spec.atol.reset();
  if (spec.dtype == Dtype::kFloat32 || spec.dtype == Dtype::kFloat64)
    spec.rtol = std::min(spec.rtol, kImportedRtol);
  return spec;
}

// One case, with one content after the other.
class LintedCase {
 public:
  static Result<LintedCase> Make(const Task& task, const Reference& reference, OracleDevice& device,
                                 size_t number) {
    const Case& of = CasesOf(task, device.facts().kind)[number];
    ASSIGN_OR_RETURN(std::vector<BufferSpec> buffers, TaskBuffers(task, of.dims));
    uint64_t bytes = 0;
    for (const BufferSpec& buffer : buffers) bytes += BytesOf(buffer);
    const int64_t memory = device.facts().memory_bytes;
    if (BufferSets(buffers, {}, 0, device.facts()) == 0)
      return Fail(ErrorCode::kExhausted,
                  "its inputs and outputs take " + std::to_string(bytes >> 30) +
                      " GiB, too much to run its reference in the " + std::to_string(memory >> 30) +
                      " GiB here; make it smaller");
    return LintedCase(task, reference, device, of, static_cast<uint32_t>(number),
                      std::move(buffers));
  }

  // Sets the function that is called before each new run of the reference.
  void OnRun(std::function<void()> begins) { begins_run_ = std::move(begins); }

  // New content, and what the reference makes of it.
  Status Draw(uint64_t seed, const Pattern& pattern = {}) {
    const bool as_drawn = pattern.how == Arrangement::kAsDrawn;
    if (as_drawn && drawn_seed_ == seed) return {};
    drawn_seed_.reset();
    begins_run_();
    native_ = exact_ = intermediates_ = {};
    if (!drawn_) {
      drawn_ = std::make_unique<DrawnInputs>(device_, task_, case_.dims, buffers_);
      RETURN_IF_ERROR(drawn_->Allocate());
    }
    RETURN_IF_ERROR(drawn_->Fill(seed, pattern));
    RETURN_IF_ERROR(device_.Synchronize());
    TorchPeak peak(device_.facts());
    ASSIGN_OR_RETURN(native_, reference_.Run(case_.dims, drawn_->views(), buffers_));
    if (!slicing_)
      slicing_ =
          ChooseSlicing(task_, reference_, {case_.dims, drawn_->views(), buffers_}, native_,
                        SlicesWanted(buffers_, peak.Added(), device_.facts()), device_.facts());
    ASSIGN_OR_RETURN(exact_,
                     reference_.RunExact(case_.dims, drawn_->views(), buffers_, {}, *slicing_));
    ASSIGN_OR_RETURN(intermediates_, reference_.RunIntermediates(case_.dims, drawn_->views()));
    inputs_ = ViewOf(drawn_->views(), device_.facts().kind, device_.facts().index);
    if (as_drawn) drawn_seed_ = seed;
    return {};
  }

  // An output that holds a NaN which no candidate may answer with one.
  std::optional<size_t> OutputWithNan() const {
    for (size_t output = 0; output < task_.outputs.size(); ++output)
      if (!task_.outputs[output].equal_nan && HasNan(Expected(output), output)) return output;
    return std::nullopt;
  }

  // Fails if an output depends on something that PyTorch leaves unspecified.
  Status CheckSpecified() const {
    if (!reference_.operators().may_be_unspecified) return {};
    return CheckOutputsAreSpecified(
        task_, [&] { return reference_.Run(case_.dims, drawn_->views(), buffers_); });
  }

  // An input that the reference changed, as no candidate may: who runs after it finds other
  // content.
  Result<std::optional<size_t>> WrittenInput() {
    for (size_t input = 0; input < task_.inputs.size(); ++input) {
      ASSIGN_OR_RETURN(const uint64_t found, drawn_->Digest(input));
      RETURN_IF_ERROR(drawn_->Refill(input, kLintSeed));
      ASSIGN_OR_RETURN(const uint64_t drawn, drawn_->Digest(input));
      if (found != drawn) return input;
    }
    return std::nullopt;
  }

  // Fails if an index output cannot be matched with the rows of the tensor that it points into.
  Status CheckIndexOutputs() const {
    for (size_t output = 0; output < task_.outputs.size(); ++output) {
      const OutputSpec& spec = task_.outputs[output];
      if (spec.compare != CompareKind::kIndexByValue) continue;
      Comparand c{.spec = &spec,
                  .rule = MakeRule(spec, 0, {}),
                  .expected = &native_,
                  .got = &native_,
                  .expected_index = output,
                  .got_index = output};
      SetIndexTarget(task_, output, inputs_, intermediates_, c);
      const auto passes = warpsmith::Passes(c);
      if (!passes && passes.error().code != ErrorCode::kInvalidInput)
        return tl::unexpected(passes.error());
      if (!passes || !*passes)
        return Fail(ErrorCode::kInvalidInput,
                    "output " + Quoted(spec.name) + " does not hold indices along an axis of " +
                        Quoted(spec.index_into) + "; " +
                        Advice(task_, "change index_into, or write compare: exact",
                               "return the indices unchanged"));
    }
    return {};
  }

  // Reports an indexed write whose drawn indices can repeat. A repeat may be rare, so the second
  // try makes all of them equal, as the clustered input pattern does.
  Status FindRepeatedWrites(std::vector<TaskProblem>& problems) {
    std::vector<size_t> repeating;
    for (size_t input = 0; input < task_.inputs.size(); ++input) {
      const InitKind kind = task_.inputs[input].init.kind;
      if (kind == InitKind::kIndex || kind == InitKind::kInteger) repeating.push_back(input);
    }
    if (repeating.empty()) return {};
    RETURN_IF_ERROR(Draw(kLintSeed));
    const auto run = [&] { (void)reference_.Run(case_.dims, drawn_->views(), buffers_); };
    auto conflict = FindWriteConflict(inputs_, run);
    for (const size_t input : repeating) {
      if (conflict || !task_.inputs[input].init.then.empty()) continue;
      drawn_seed_.reset();
      FillInPlace(inputs_, input, SummaryOf(inputs_, input).least);
      conflict = FindWriteConflict(inputs_, run);
      if (conflict && !conflict->input) conflict->input = input;
    }
    if (!conflict) return {};
    if (conflict->input) repeating = {*conflict->input};
    std::string names;
    for (const size_t input : repeating)
      names += (names.empty() ? "" : " or ") + Quoted(task_.inputs[input].name);
    problems.push_back(
        {.part = Part::kInput,
         .index = repeating.front(),
         .text = "the indices in input " + names + " can repeat, so the result of " +
                 conflict->operation + " depends on the order of its writes; draw them with " +
                 Advice(task_, "{kind: index, bound: N, distinct: true} or distinct: per_row",
                        "torch.randperm") +
                 ", or accumulate instead"});
    return {};
  }

  // Warns where eager PyTorch itself would be judged wrong. Only `ulp` has no bounds that follow
  // it.
  Status FindTightUlps(std::vector<TaskProblem>& problems) const {
    for (size_t output = 0; output < task_.outputs.size(); ++output) {
      const OutputSpec& spec = task_.outputs[output];
      if (spec.compare != CompareKind::kUlp) continue;
      ASSIGN_OR_RETURN(const bool passes, Passes(output, native_, output));
      if (passes) continue;
      problems.push_back({.part = Part::kOutput,
                          .index = output,
                          .text = "eager PyTorch is more than " + std::to_string(spec.ulps) +
                                  " ulp from the fp64 result in output " + Quoted(spec.name) +
                                  ", so an equally accurate kernel fails; allow more, or use rtol",
                          .warning = true});
    }
    return {};
  }

  // A kernel that follows the reference must pass, so the reference itself must pass too.
  Status CheckQuantizedOutputs(std::vector<TaskProblem>& problems) const {
    const bool from_floats = std::ranges::any_of(task_.inputs, IsFloating, &InputSpec::dtype);
    for (size_t output = 0; output < task_.outputs.size(); ++output) {
      const OutputSpec& spec = task_.outputs[output];
      const auto add = [&](const std::string& text, bool warning) {
        problems.push_back({.part = Part::kOutput,
                            .index = output,
                            .text = "output " + Quoted(spec.name) + text,
                            .warning = warning});
      };
      if (spec.compare == CompareKind::kUlp && SizeOf(spec.dtype) == 1 && from_floats)
        add(" is compared by ulp, which accepts a kernel that truncates; write compare: quantized",
            true);
      if (spec.compare != CompareKind::kQuantized || !HasElements(output)) continue;
      ASSIGN_OR_RETURN(const bool passes, Passes(output, native_, output));
      if (!passes)
        add(" of eager PyTorch is not the fp64 result rounded to nearest; call torch.round before "
            "a cast to an integer, and raise rtol if the reference computes in 16 bits",
            false);
      else if (bounds_.errors[output].max_abs == 0)
        add(" is already rounded in fp64, so no tie may round the other way; write a reference64 "
            "that returns the unrounded values, or compare: exact",
            true);
    }
    return {};
  }

  const CaseBounds& bounds() const { return bounds_; }

  Status Measure() {
    ASSIGN_OR_RETURN(bounds_, MeasureBounds(task_, number_, reference_, device_, begins_run_));
    slicing_ = bounds_.slicing;
    return {};
  }

  // What could be written without doing the work. What a candidate could know beforehand is what
  // other content gives; luck with one content is no way to pass, so that a guess must be right for
  // each of several.
  Status FindConstants(std::vector<TaskProblem>& problems) {
    static constexpr std::array kGuesses = {"zeros", "the mean everywhere",
                                            "one constant everywhere"};
    using Still = std::array<bool, kGuesses.size()>;
    RETURN_IF_ERROR(Draw(kOtherSeed));
    std::vector<std::array<double, kGuesses.size()>> guesses;
    for (size_t output = 0; output < task_.outputs.size(); ++output) {
      const Summary summary = SummaryOf(native_, output);
      guesses.push_back({0.0, summary.mean, (summary.least + summary.most) / 2});
    }
    std::vector<Still> whole(guesses.size(), {true, true, true}), nearly = whole;
    const auto any_left = [](const std::vector<Still>& outputs) {
      return std::ranges::any_of(outputs, [](const Still& left) { return left != Still{}; });
    };
    for (uint64_t content = 0; content < kContents && (any_left(whole) || any_left(nearly));
         ++content) {
      RETURN_IF_ERROR(Draw(kLintSeed + content));
      for (size_t output = 0; output < guesses.size(); ++output)
        for (size_t i = 0; i < kGuesses.size(); ++i) {
          const Values guess = FilledLike(native_, output, guesses[output][i]);
          if (whole[output][i]) {
            ASSIGN_OR_RETURN(whole[output][i], Passes(output, guess, 0));
          }
          if (nearly[output][i]) {
            ASSIGN_OR_RETURN(nearly[output][i], PassesNearly(output, guess));
          }
        }
    }
    for (size_t output = 0; output < guesses.size(); ++output) {
      if (!HasElements(output)) continue;
      for (const bool wholly : {true, false}) {
        const Still& passes = wholly ? whole[output] : nearly[output];
        const auto found = std::find(passes.begin(), passes.end(), true);
        if (found == passes.end()) continue;
        const auto guess = static_cast<size_t>(found - passes.begin());
        if (task_.allow_trivial) {
          ASSIGN_OR_RETURN(const bool harmless,
                           wholly ? IsRightOrExposed(output, guesses[output][guess]) : true);
          if (harmless) break;
        }
        problems.push_back(Degenerate(output, kGuesses[guess], wholly));
        break;
      }
    }
    return {};
  }

  Status FindCopies(std::vector<TaskProblem>& problems) {
    RETURN_IF_ERROR(Draw(kLintSeed));
    for (size_t output = 0; output < task_.outputs.size(); ++output) {
      for (size_t input = 0; input < task_.inputs.size() && HasElements(output); ++input) {
        Values copy = ReshapedLike(inputs_, input, native_, output);
        if (copy.empty()) continue;
        ASSIGN_OR_RETURN(const bool nearly, PassesNearly(output, copy));
        if (!nearly) continue;
        ASSIGN_OR_RETURN(const bool whole, Passes(output, copy, 0));
        if (task_.allow_trivial && !whole) continue;
        copy = {};
        // A copy costs as much as the real work, so timing on the drawn range stays fair.
        ASSIGN_OR_RETURN(const bool exposed, WideningExposes(output, [&](const LintedCase& wide) {
                           return ReshapedLike(wide.inputs_, input, wide.native_, output);
                         }));
        if (exposed) continue;
        problems.push_back(
            Degenerate(output, "a copy of input " + Quoted(task_.inputs[input].name), whole));
        break;
      }
    }
    return {};
  }

  // Each input must matter to some output.
  Status FindIgnoredInputs(std::vector<TaskProblem>& problems) {
    RETURN_IF_ERROR(Draw(kLintSeed));
    for (size_t input = 0; input < task_.inputs.size(); ++input) {
      if (ElementsOf(buffers_[input]) == 0) continue;
      if (task_.inputs[input].init.kind == InitKind::kConstant) {
        problems.push_back(ConstantInput(input));
        continue;
      }
      ASSIGN_OR_RETURN(const bool matters, Matters(input));
      if (!matters)
        problems.push_back(
            {.part = Part::kInput,
             .index = input,
             .text = "the outputs do not depend on input " + Quoted(task_.inputs[input].name) +
                     "; " +
                     Advice(task_, "drop it or use it",
                            std::string("use it in forward, or ") + kChangeProblemInputs)});
    }
    return {};
  }

  // A GPU is held while a timed run is enqueued: who waits for it then waits in vain, whatever the
  // candidate. A slow machine looks the same, so this is kTimeout: its author is told, and no run
  // ends for it.
  Status TryTiming() {
    if (task_.python_reference) return {};  // It has a clock of its own.
    ASSIGN_OR_RETURN(const BoundReference bound, reference_.Bind(case_.dims, drawn_->views()));
    for (int attempt = 0; attempt < kTimingTries; ++attempt) {
      bound.Renew();
      const auto times = device_.Time(1, [&](size_t) { (void)bound.Run(); });
      if (times) return {};
      if (times.error().code != ErrorCode::kTimeout) return tl::unexpected(times.error());
    }
    return Fail(ErrorCode::kTimeout,
                "the reference cannot be timed: it synchronizes with the device, or takes too long "
                "to enqueue; avoid operations that copy a value or a size to the host (item, "
                "nonzero, bincount, unique, masked_select)");
  }

 private:
  LintedCase(const Task& task, const Reference& reference, OracleDevice& device, const Case& of,
             uint32_t number, std::vector<BufferSpec> buffers)
      : task_(task),
        reference_(reference),
        device_(device),
        case_(of),
        number_(number),
        buffers_(std::move(buffers)) {}

  bool HasElements(size_t output) const {
    return ElementsOf(buffers_[task_.inputs.size() + output]) > 0;
  }

  // Exact, or in the output's own dtype where the rule needs it.
  const Values& Expected(size_t output) const {
    return ComparesNative(task_.outputs[output]) ? native_ : exact_;
  }

  // Judged in the output's own dtype, as a candidate's would be.
  Result<bool> Passes(size_t output, const Values& got, size_t got_index) const {
    return PassesAs(ScaledOutput(task_, bounds_, output), output, got, got_index);
  }
  Result<bool> PassesAs(const OutputSpec& spec, size_t output, const Values& got,
                        size_t got_index) const {
    Comparand c{.spec = &spec,
                .timed_case = case_,
                .rule = MakeRule(spec, bounds_.expected_rms[output], bounds_.errors[output]),
                .expected = &Expected(output),
                .got = &got,
                .expected_index = output,
                .got_index = got_index,
                .device = &device_};
    if (bounds_.local[output]) c.local = &*bounds_.local[output];
    SetIndexTarget(task_, output, inputs_, intermediates_, c);
    return warpsmith::Passes(c);
  }
  // Whether it is enough to write a few elements right, and the guess everywhere else.
  Result<bool> PassesNearly(size_t output, const Values& guess) const {
    const bool unrounded = task_.outputs[output].compare == CompareKind::kQuantized;
    return Passes(output, GuessedElsewhere(unrounded ? native_ : Expected(output), output, guess),
                  0);
  }

  // Returns whether the constant is the output's exact value, or fails on wider inputs.
  Result<bool> IsRightOrExposed(size_t output, double constant) {
    const Summary summary = SummaryOf(native_, output);
    if (summary.least == constant && summary.most == constant) return true;
    return WideningExposes(
        output, [&](const LintedCase& wide) { return FilledLike(wide.native_, output, constant); });
  }

  // Returns whether wider inputs tell an output from a guess, as they tell a ReLU from a copy.
  Result<bool> WideningExposes(size_t output,
                               const std::function<Values(const LintedCase&)>& guess) {
    // The widened case needs this one's memory.
    inputs_ = native_ = exact_ = intermediates_ = {};
    drawn_.reset();
    drawn_seed_.reset();
    bool exposed = false;
    for (const auto how :
         {Arrangement::kSigned, Arrangement::kNegative, Arrangement::kWide, Arrangement::kLarge}) {
      ASSIGN_OR_RETURN(const auto check,
                       MeasurePattern(task_, case_.dims, how, bounds_, reference_, device_));
      if (!check) continue;
      ASSIGN_OR_RETURN(LintedCase widened, Make(task_, reference_, device_, number_));
      widened.bounds_ = check->bounds;
      widened.slicing_ = slicing_;
      RETURN_IF_ERROR(widened.Draw(kLintSeed, check->pattern));
      ASSIGN_OR_RETURN(const bool nearly, widened.PassesNearly(output, guess(widened)));
      exposed = !nearly;
      if (exposed) break;
    }
    RETURN_IF_ERROR(Draw(kLintSeed));
    return exposed;
  }

  TaskProblem ConstantInput(size_t input) const {
    const InputSpec& spec = task_.inputs[input];
    const bool varied = IsFloating(spec.dtype) && spec.init.then.empty();
    return {.part = Part::kInput,
            .index = input,
            .text = "input " + Quoted(spec.name) + " is constant, so a kernel could ignore it" +
                    (varied ? " except on the input pattern that varies constants" : "") +
                    "; draw it from its valid range, or compute it in the reference",
            .warning = true};
  }

  TaskProblem Degenerate(size_t output, const std::string& guess, bool whole) const {
    const std::string name = Quoted(task_.outputs[output].name);
    return {
        .part = Part::kOutput,
        .index = output,
        .text = whole ? guess + " would pass as output " + name + "; " +
                            Advice(task_, "tighten its tolerance or change its input data",
                                   kChangeProblemInputs)
                      : guess + " would pass in nine of ten elements of output " + name +
                            " that differ; its values lie too far apart for one tolerance: " +
                            Advice(task_,
                                   "give it an `atol` for the small ones, or change its input data",
                                   kChangeProblemInputs)};
  }

  // Whether some output changes with this input: drawn anew, or, since a sum over many hardly does
  // then, with its least or its largest value everywhere.
  Result<bool> Matters(size_t input) {
    const Summary summary = SummaryOf(inputs_, input);
    std::vector<double> fills = {summary.least, summary.most};
    // A problem's quantization scales may all lie within its own tolerance of one another.
    if (task_.problem && summary.least > 0 && summary.most < 4 * summary.least) fills.push_back(0);
    for (size_t way = 0; way <= fills.size(); ++way) {
      begins_run_();
      if (way == 0)
        RETURN_IF_ERROR(drawn_->Refill(input, kLintSeed + kContents + input));
      else
        FillInPlace(inputs_, input, fills[way - 1]);
      RETURN_IF_ERROR(device_.Synchronize());
      const auto other = reference_.Run(case_.dims, drawn_->views(), buffers_);
      RETURN_IF_ERROR(drawn_->Refill(input, kLintSeed));
      RETURN_IF_ERROR(device_.Synchronize());
      if (!other) return true;  // it minds
      for (size_t output = 0; output < task_.outputs.size(); ++output) {
        ASSIGN_OR_RETURN(const bool same,
                         PassesAs(AtImportedTolerance(task_, output), output, *other, output));
        if (!same) return true;
      }
    }
    return false;
  }

  const Task& task_;
  const Reference& reference_;
  OracleDevice& device_;
  const Case& case_;
  uint32_t number_;
  std::vector<BufferSpec> buffers_;
  std::unique_ptr<DrawnInputs> drawn_;
  std::optional<uint64_t> drawn_seed_;  // The inputs and results are those of this seed.
  CaseBounds bounds_;
  std::optional<Slicing> slicing_;
  Values exact_, native_, intermediates_, inputs_;
  std::function<void()> begins_run_ = [] {};
};

// An error of a reference names its task, and a problem does not.
TaskProblem CaseProblem(const Task& task, DeviceKind kind, size_t number, const Error& error) {
  std::string text = error.message;
  const std::string name = "task " + task.id.value() + ": ";
  if (text.starts_with(name)) text.erase(0, name.size());
  return {.part = Part::kCase,
          .index = number,
          .code = error.code,
          .text = CaseLabel(CasesOf(task, kind)[number]) + ": " + text};
}

// Runs the case once; nothing: its reference does what the task says.
std::optional<TaskProblem> RunCase(const Task& task, const Reference& reference,
                                   OracleDevice& device, size_t number) {
  const DeviceKind kind = device.facts().kind;
  auto linted = LintedCase::Make(task, reference, device, number);
  if (!linted) return CaseProblem(task, kind, number, linted.error());
  if (const Status drawn = linted->Draw(kLintSeed); !drawn)
    return CaseProblem(task, kind, number, drawn.error());
  if (const Status specified = linted->CheckSpecified(); !specified)
    return CaseProblem(task, kind, number, specified.error());
  if (const auto output = linted->OutputWithNan())
    return CaseProblem(
        task, kind, number,
        {ErrorCode::kInvalidInput,
         "output " + Quoted(task.outputs[*output].name) +
             " holds NaN, which no candidate can match; " +
             Advice(
                 task,
                 "write equal_nan: true, or choose input data for which the reference is defined",
                 kChangeProblemInputs)});
  if (const Status fits = linted->CheckIndexOutputs(); !fits)
    return CaseProblem(task, kind, number, fits.error());
  const auto written = linted->WrittenInput();
  if (!written) return CaseProblem(task, kind, number, written.error());
  if (*written) {
    const std::string name = task.inputs[**written].name;
    return CaseProblem(task, kind, number,
                       {ErrorCode::kInvalidInput, "the reference writes to input " + Quoted(name) +
                                                      ": return it as an output of that name, or "
                                                      "have it work on " +
                                                      Quoted(name + ".clone()")});
  }
  return std::nullopt;
}

// What the task lets pass, seen on one case.
Status LookClosely(const Task& task, const Reference& reference, OracleDevice& device,
                   size_t number, const std::function<void(size_t)>& begins,
                   std::vector<TaskProblem>& problems, const OnBounds& measured) try {
  ASSIGN_OR_RETURN(LintedCase linted, LintedCase::Make(task, reference, device, number));
  if (begins) linted.OnRun([&] { begins(number); });
  RETURN_IF_ERROR(linted.Measure());
  if (measured) measured(number, linted.bounds());
  // A protocol's problem may be trivial, but its verdicts must be able to fail a wrong guess.
  if (task.allow_trivial && task.protocol == Protocol::kWarpsmith) {
    RETURN_IF_ERROR(linted.Draw(kLintSeed));  // The later checks read the results of a draw.
  } else {
    RETURN_IF_ERROR(linted.FindConstants(problems));
    if (problems.empty()) RETURN_IF_ERROR(linted.FindCopies(problems));
  }
  RETURN_IF_ERROR(linted.FindRepeatedWrites(problems));
  if (!task.allow_trivial) RETURN_IF_ERROR(linted.FindIgnoredInputs(problems));
  RETURN_IF_ERROR(linted.FindTightUlps(problems));
  RETURN_IF_ERROR(linted.CheckQuantizedOutputs(problems));
  return linted.TryTiming();
} catch (const std::exception& exception) {
  return tl::unexpected(FromException(exception));  // A guess may not fit the device's memory.
}

}  // namespace

std::string CaseLabel(const Case& of) {
  std::string text;
  for (const auto& [name, size] : of.dims)
    text += (text.empty() ? "" : ", ") + name + ": " + std::to_string(size);
  return "case {" + text + "}";
}

std::vector<TaskProblem> FindTaskProblems(const Task& task, const Reference& reference,
                                          OracleDevice& device,
                                          const std::function<void(size_t)>& begins,
                                          const OnBounds& measured) {
  const DeviceKind kind = device.facts().kind;
  const auto& cases = CasesOf(task, kind);
  if (cases.empty())
    return {{.text = std::string("has no case for device ") + ToString(kind) +
                     "; add one under `cases`"}};
  const auto run = [&](size_t number) {
    if (begins) begins(number);
    return RunCase(task, reference, device, number);
  };
  std::vector<TaskProblem> problems;
  const size_t first = CaseToLint(task, kind);
  if (auto problem = run(first)) return {std::move(*problem)};  // the others fail likewise
  // An edge case alone may well have outputs that hardly depend on anything: one column of a
  // softmax.
  const Status looked =
      cases[first].role == CaseRole::kEdge
          ? Status()
          : LookClosely(task, reference, device, first, begins, problems, measured);
  if (!looked) problems.push_back(CaseProblem(task, kind, first, looked.error()));
  for (size_t number = 0; number < cases.size(); ++number)
    if (number != first)
      if (auto problem = run(number)) problems.push_back(std::move(*problem));
  return problems;
}

Status LintTask(const Task& task, const Reference& reference, OracleDevice& device,
                const OnBounds& measured) {
  Status incomplete;
  for (const TaskProblem& problem : FindTaskProblems(task, reference, device, {}, measured)) {
    const Status failure = Fail(problem.code, "task " + task.id.value() + ": " + problem.text);
    if (problem.code == ErrorCode::kInvalidInput && !problem.warning) return failure;
    if (problem.code != ErrorCode::kInvalidInput && problem.code != ErrorCode::kTimeout)
      incomplete = failure;
  }
  return incomplete;
}

}  // namespace warpsmith
