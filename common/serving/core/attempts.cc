#include "common/serving/core/attempts.h"

#include <algorithm>
#include <set>
#include <utility>

#include "common/model/candidates/edits.h"
#include "common/model/candidates/renamed_copy.h"
#include "common/model/candidates/reply.h"
#include "common/model/episodes/tool_calls.h"
#include "common/model/episodes/trajectory.h"
#include "common/model/outcomes/outcome.h"
#include "common/serving/core/reply_json.h"

namespace warpsmith {

void Attempts::Add(const Step& step) {
  if (const auto* generation = std::get_if<Generation>(&step)) {
    message_ = generation->message;
    open_ = {.candidate = CandidateOf(*generation),
             .cut_off = generation->stop == GenerationStop::kLength};
    if (generation->stop == GenerationStop::kInterrupted && open_.candidate.empty())
      open_.lost = generation->text;
    else if (generation->text != open_.candidate)
      open_.note = NoteIn(generation->text);
    // The previous kernel stays the one to edit. The next prompt shows the best one anyway.
    if (!generation->refusal.empty())
      open_.candidate = last_ && (!best_ || best_->turn != last_->turn) ? last_->candidate : "";
    return;
  }
  if (const auto* call = std::get_if<ToolCall>(&step)) {
    calls_.push_back({*call, std::exchange(message_, {})});
    ++called_;
  }
  const auto* judged = std::get_if<Judged>(&step);
  if (judged == nullptr) return;
  calls_.clear();
  last_ = std::exchange(open_, {});
  last_->turn = ++turns_;
  last_->evaluation = judged->evaluation;
  if (last_->candidate != newest_whole_ && HasCandidate(last_->candidate))
    previous_whole_ = std::exchange(newest_whole_, last_->candidate);
  const Outcome& outcome = judged->evaluation.outcome;
  lines_.push_back({turns_, Describe(outcome), last_->note});
  if (lines_.size() > kMostLines) lines_.erase(lines_.begin());
  if (IsCorrect(outcome) && (!best_ || SpeedupOf(outcome) > SpeedupOf(best_->evaluation.outcome)))
    best_ = last_;
}

std::optional<ParentKernel> ParentIn(std::span<const ArchivedKernel> archive) {
  if (archive.empty()) return std::nullopt;
  return ParentKernel{archive.front().candidate, SpeedupOf(archive.front().evaluation.outcome)};
}

void Attempts::SubmitEditedKernel(std::string_view text, const ShownKernels& shown,
                                  Generation& reply) const {
  if (!std::holds_alternative<Candidate>(reply.next) || reply.stop == GenerationStop::kInterrupted)
    return;
  EditContext context{.previous = previous_whole_,
                      .cut_off = reply.stop == GenerationStop::kLength};
  if (last_) context.kernels.push_back({"last", last_->candidate});
  if (last_ && last_->candidate != newest_whole_)
    context.kernels.push_back({"last", newest_whole_});
  if (best_) context.kernels.push_back({"best", best_->candidate});
  for (size_t i = 0; i < shown.archive.size(); ++i)
    context.kernels.push_back({"kernel " + std::to_string(i + 1), shown.archive[i].candidate});
  // Without a correct kernel of its own, the episode's best kernel is the archive's first.
  if (!best_ && !shown.archive.empty())
    context.kernels.push_back({"best", shown.archive.front().candidate});
  context.kernels.push_back({"starter", shown.starter});
  Result<std::optional<std::string>> edited = EditedKernelIn(text, context);
  if (!edited)
    reply.refusal = edited.error().message;
  else if (*edited)
    reply.next = Candidate{**std::move(edited)};
}

void Attempts::MarkCopy(const ShownKernels& shown, bool refuses, Generation& reply) const {
  const std::string& source = CandidateOf(reply);
  if (source.empty() || !reply.refusal.empty()) return;
  const bool is_archived = std::ranges::any_of(shown.archive, [&](const ArchivedKernel& kernel) {
    return IsCopyOfKernel(source, kernel.candidate);
  });
  reply.copies_shown_kernel =
      is_archived || (!shown.starter.empty() && IsCopyOfKernel(source, shown.starter));
  if (refuses && (is_archived || (best_ && IsCopyOfKernel(source, best_->candidate))))
    reply.refusal = "the candidate is a copy of a kernel that was already timed; change its code";
}

void Attempts::SubmitTestedKernel(Generation& reply) const {
  const auto* candidate = std::get_if<Candidate>(&reply.next);
  if (candidate == nullptr || reply.stop != GenerationStop::kDone || !reply.refusal.empty()) return;
  const auto source_of = [](const ToolCall& call) {
    return SourceInArgument(TextIn(ParseServerJson(call.arguments), "candidate"));
  };
  std::set<std::string> refuted;
  for (const ToolExchange& exchange : calls_)
    if (Refutes(exchange.call)) refuted.insert(source_of(exchange.call));
  const ToolCall* best = nullptr;
  for (const ToolExchange& exchange : calls_)
    if (const ToolCall& call = exchange.call; call.correct && !refuted.contains(source_of(call)) &&
                                              (best == nullptr || call.speedup >= best->speedup))
      best = &call;
  if (best == nullptr || HasCandidate(candidate->text)) return;
  reply.next = Candidate{source_of(*best)};
  reply.candidate_from_tool = true;
}

}  // namespace warpsmith
