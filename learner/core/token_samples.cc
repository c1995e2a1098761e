#include "learner/core/token_samples.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "common/model/episodes/agent_steps.h"
#include "common/model/episodes/token_context.h"
#include "common/model/rewards/episode_reward.h"
#include "common/model/runs/run.h"
#include "learner/core/advantages.h"
#include "learner/core/imitation.h"

namespace warpsmith {
namespace {

// Decodes one episode's prompts as TokenContext::Expand does, but without copying their ids.
class EpisodeMerger {
 public:
  explicit EpisodeMerger(size_t episode) : episode_(episode) {}

  // Takes each generation in order. Returns false if the generation's prompt is unknown.
  bool Read(const Generation& generation) {
    ++turns_read_;
    const bool known = generation.prompt_shared <= size_;
    Truncate(known ? generation.prompt_shared : 0);
    if (!known) return false;
    pieces_.insert(pieces_.end(), {generation.prompt, generation.ids});
    size_ += generation.prompt.size() + generation.ids.size();
    return size_ > generation.ids.size();
  }

  // Trains the generation that was read last, and returns its sample.
  TokenSample& Train(const Generation& generation) {
    if (!std::exchange(extends_, true)) sequences_.push_back({.episode = episode_});
    sequences_.back().pieces = pieces_;
    sequences_.back().samples.push_back({.start = size_ - generation.ids.size(),
                                         .length = generation.ids.size(),
                                         .log_probs = generation.log_probs,
                                         .version = OldestVersion(generation).step,
                                         .fresh = generation.versions.size() <= 1,
                                         .turn = turns_read_ - 1});
    return sequences_.back().samples.back();
  }

  void MoveTo(std::vector<TokenSequence>& all) {
    std::ranges::move(sequences_, std::back_inserter(all));
  }

 private:
  void Truncate(size_t kept) {
    extends_ = extends_ && kept >= sequences_.back().size();
    while (size_ > kept) {
      const size_t cut = std::min(size_ - kept, pieces_.back().size());
      pieces_.back() = pieces_.back().first(pieces_.back().size() - cut);
      if (pieces_.back().empty()) pieces_.pop_back();
      size_ -= cut;
    }
  }

  size_t episode_;
  size_t turns_read_ = 0;
  // These are the last prompt and its reply.
  std::vector<std::span<const int32_t>> pieces_;
  size_t size_ = 0;
  std::vector<TokenSequence> sequences_;
  bool extends_ = false;  // The pieces start with the whole last sequence.
};

void AddEpisodeForCritic(size_t episode, const Trajectory& trajectory, const Algorithm& algorithm,
                         std::vector<TokenSequence>& sequences) {
  std::vector<TurnView> turns = SampledTurnsOf(trajectory.steps);
  while (!turns.empty() && turns.back().judged == nullptr) turns.pop_back();
  EpisodeMerger merger(episode);
  for (const TurnView& turn : turns) {
    if (!merger.Read(*turn.generation) || !HasChoices(*turn.generation) ||
        (turn.judged != nullptr && !IsRewardedTurn(turn)))
      return;
    Transition& transition = merger.Train(*turn.generation).transition = {0, 1};
    if (turn.judged == nullptr) continue;
    const bool is_last = &turn == &turns.back();
    if (algorithm.episode_reward.empty())
      transition = {turn.judged->reward, is_last ? 0 : algorithm.discount};
    else if (is_last)
      transition = {
          EpisodeReward(algorithm.episode_reward, UnmaskedRewards(RewardsOfTurns(turns, true))), 0};
  }
  merger.MoveTo(sequences);
}

// Leaves `fresh` set only on the newest of the samples that have it.
void KeepNewestFresh(std::vector<TokenSequence>& sequences) {
  uint64_t newest = 0;
  for (const TokenSequence& sequence : sequences)
    for (const TokenSample& sample : sequence.samples)
      if (sample.fresh) newest = std::max(newest, sample.version);
  for (TokenSequence& sequence : sequences)
    for (TokenSample& sample : sequence.samples)
      sample.fresh = sample.fresh && sample.version == newest;
}

}  // namespace

std::vector<int32_t> TokenSequence::Ids() const {
  std::vector<int32_t> ids;
  for (const std::span<const int32_t> piece : pieces)
    ids.insert(ids.end(), piece.begin(), piece.end());
  ids.resize(size());
  return ids;
}

TokenSequence OwningSequence(size_t episode, std::vector<int32_t> ids,
                             std::vector<TokenSample> samples) {
  const auto owned = std::make_shared<const std::vector<int32_t>>(std::move(ids));
  return {.episode = episode, .pieces = {*owned}, .samples = std::move(samples), .owned = owned};
}

Result<std::vector<TokenSequence>> TokenSequences(const Algorithm& algorithm,
                                                  std::span<const Trajectory> batch,
                                                  std::span<const CustomScores> scores) {
  std::vector<TokenSequence> sequences;
  if (HasCritic(algorithm.objective)) {
    for (size_t i = 0; i < batch.size(); ++i)
      AddEpisodeForCritic(i, batch[i], algorithm, sequences);
  } else {
    ASSIGN_OR_RETURN(const auto credit, Imitates(algorithm.objective)
                                            ? ChooseImitated(algorithm, batch)
                                            : EstimateAdvantages(algorithm, batch, scores));
    for (size_t i = 0; i < batch.size(); ++i) {
      const std::vector<TurnView> turns = SampledTurnsOf(batch[i].steps);
      EpisodeMerger merger(i);
      for (size_t t = 0; t < turns.size(); ++t)
        if (merger.Read(*turns[t].generation) && credit[i][t].trainable)
          merger.Train(*turns[t].generation).advantage = credit[i][t].advantage;
      merger.MoveTo(sequences);
    }
  }
  KeepNewestFresh(sequences);
  return sequences;
}

std::vector<DemonstratedTurn> DemonstratedTurns(const Algorithm& algorithm,
                                                std::span<const Trajectory> batch) {
  const auto credit = ChooseImitated(algorithm, batch);
  std::vector<DemonstratedTurn> demonstrated;
  for (size_t i = 0; i < batch.size(); ++i) {
    const std::vector<TurnView> turns = SampledTurnsOf(batch[i].steps);
    PromptTexts texts;
    for (size_t t = 0; t < turns.size(); ++t) {
      const Generation& generation = *turns[t].generation;
      texts.Expand(generation);
      if (credit[i][t].trainable && generation.demonstration)
        demonstrated.push_back({i, texts.system(), texts.user(), generation.text, t});
    }
  }
  return demonstrated;
}

size_t SampleCount(std::span<const TokenSequence> sequences) {
  size_t count = 0;
  for (const TokenSequence& sequence : sequences) count += sequence.samples.size();
  return count;
}

size_t DropOverlong(std::vector<TokenSequence>& sequences, size_t context_tokens,
                    bool whole_episodes) {
  std::set<size_t> episodes;
  size_t dropped = 0;
  for (TokenSequence& sequence : sequences) {
    const size_t overlong = std::erase_if(
        sequence.samples, [&](const TokenSample& sample) { return sample.end() > context_tokens; });
    if (overlong > 0 && whole_episodes) episodes.insert(sequence.episode);
    dropped += overlong;
  }
  std::erase_if(sequences, [](const TokenSequence& each) { return each.samples.empty(); });
  return dropped + DropEpisodes(sequences, episodes);
}

size_t DropEpisodes(std::vector<TokenSequence>& sequences, const std::set<size_t>& episodes) {
  const size_t before = SampleCount(sequences);
  std::erase_if(sequences,
                [&](const TokenSequence& each) { return episodes.contains(each.episode); });
  return before - SampleCount(sequences);
}

std::set<size_t> EpisodesWithUnknownTokens(std::span<const TokenSequence> sequences,
                                           int32_t vocabulary) {
  std::set<size_t> episodes;
  for (const TokenSequence& sequence : sequences)
    for (const std::span<const int32_t> piece : sequence.pieces)
      if (std::ranges::any_of(piece, [&](int32_t id) { return id < 0 || id >= vocabulary; }))
        episodes.insert(sequence.episode);
  return episodes;
}

std::optional<uint64_t> FreshVersion(std::span<const TokenSequence> sequences) {
  for (const TokenSequence& sequence : sequences)
    for (const TokenSample& sample : sequence.samples)
      if (sample.fresh) return sample.version;
  return std::nullopt;
}

std::vector<TokenSequence> FirstFresh(std::span<const TokenSequence> sequences, size_t count) {
  std::vector<TokenSequence> chosen;
  for (TokenSequence sequence : sequences) {
    std::erase_if(sequence.samples, [](const TokenSample& sample) { return !sample.fresh; });
    sequence.samples.resize(std::min(sequence.samples.size(), count));
    count -= sequence.samples.size();
    if (!sequence.samples.empty()) chosen.push_back(std::move(sequence));
  }
  return chosen;
}

double EstimateWithValues(std::span<TokenSequence> sequences, std::span<const double> values,
                          double lambda) {
  std::vector<Transition> transitions;
  for (const TokenSequence& sequence : sequences)
    for (const TokenSample& sample : sequence.samples) transitions.push_back(sample.transition);
  const GaeEstimate gae = EstimateGae(transitions, values, lambda);
  size_t index = 0;
  for (TokenSequence& sequence : sequences)
    for (TokenSample& sample : sequence.samples) {
      sample.advantage = gae.advantages[index];
      sample.target = gae.targets[index++];
    }
  return gae.explained_variance;
}

double MeanReplyTokens(std::span<const Trajectory> batch) {
  size_t replies = 0;
  size_t tokens = 0;
  for (const Trajectory& trajectory : batch)
    for (const TurnView& turn : SampledTurnsOf(trajectory.steps)) {
      replies += turn.generation->ids.empty() ? 0 : 1;
      tokens += turn.generation->ids.size();
    }
  return replies == 0 ? 0 : static_cast<double>(tokens) / static_cast<double>(replies);
}

}  // namespace warpsmith
