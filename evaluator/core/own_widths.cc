// The constructor's sizes are halved until a case fits 16 MiB. Sizes that had to change shrink
// further to keep the reference fast, and stay multiples of 256 where they can. The verdict at
// these sizes replaces the first failure.
#include "evaluator/core/own_widths.h"

#include <algorithm>
#include <string>
#include <string_view>

#include "common/model/candidates/lexer.h"
#include "common/model/tasks/plan.h"
#include "common/suite/task_shapes.h"
#include "common/wire/json.h"
#include "evaluator/judgement/accepted_sizes.h"

namespace warpsmith {
namespace {

constexpr double kMaxWidthProduct = 512.0 * 512 * 512;
constexpr int64_t kMaxTensorElements = 2 << 20;
constexpr int64_t kLargestTile = 256;
constexpr int64_t kUsualRowTile = 128;

bool MentionsName(std::string_view text, std::string_view name) {
  for (size_t at = text.find(name); at != std::string_view::npos; at = text.find(name, at + 1)) {
    const size_t end = at + name.size();
    if ((at == 0 || !IsWordCharacter(text[at - 1])) &&
        (end == text.size() || !IsWordCharacter(text[end])))
      return true;
  }
  return false;
}

std::string WeightShapesText(const Task& task) {
  std::string text;
  const Json binding = ParseJson(task.problem->binding);
  if (!binding.is_object() || !binding.contains("state")) return text;
  // A weight's entry is its input's name, or that name and an offset.
  for (const Json& entry : binding["state"]) {
    const Json& name = entry.is_array() && !entry.empty() ? entry[0] : entry;
    for (const InputSpec& input : task.inputs)
      if (name == input.name)
        for (const std::string& extent : input.shape) text += " " + extent;
  }
  return text;
}

// Returns the body of get_init_inputs and the weights' shapes, which name the constructor's sizes.
std::string ConstructorText(const Task& task) {
  const std::string_view source = task.problem->source;
  const size_t begin = std::min(source.rfind("def get_init_inputs"), source.size());
  return std::string(source.substr(begin, source.find("\ndef ", begin) - begin)) +
         WeightShapesText(task);
}

std::vector<Case> WithWidths(const std::vector<Case>& cases, const Dims& widths) {
  std::vector<Case> changed;
  for (Case listed : cases) {
    for (const auto& [name, size] : widths) listed.dims[name] = size;
    if (std::ranges::count(changed, listed) == 0) changed.push_back(listed);
  }
  return changed;
}

double ProductOf(const Dims& widths) {
  double product = 1;
  for (const auto& [name, size] : widths) product *= static_cast<double>(size);
  return product;
}

// The reference runs in fp64, so a tensor of a narrow type costs far more than its bytes suggest.
bool HasLargeTensor(const Task& task, const std::vector<Case>& cases) {
  for (const Case& listed : cases)
    for (const BufferSpec& buffer :
         TaskBuffers(task, listed.dims).value_or(std::vector<BufferSpec>()))
      if (ElementsOf(buffer) > kMaxTensorElements) return true;
  return false;
}

// Returns false, and changes nothing, if the largest width is odd or at most `floor`.
bool HalveWidest(Dims& widths, int64_t floor) {
  const int64_t widest = std::ranges::max_element(widths, {}, &Dims::value_type::second)->second;
  if (widest % 2 != 0 || widest <= floor) return false;
  const int64_t half = widest > kLargestTile && widest % kLargestTile == 0
                           ? widest / 2 / kLargestTile * kLargestTile
                           : HalfInWholeTiles(widest);
  for (auto& [name, size] : widths)
    if (size == widest) size = half;
  return true;
}

bool AnyShape(const Task& task, const auto& matches) {
  return std::ranges::any_of(task.inputs, matches, &InputSpec::shape) ||
         std::ranges::any_of(task.outputs, matches, &OutputSpec::shape);
}

// Returns whether a size only counts matrices, as a number of experts does. Kernels rarely tile it.
bool CountsMatrices(const Task& task, const std::string& name) {
  const auto leads = [&](const auto& shape) { return shape.size() > 2 && shape.front() == name; };
  const auto follows = [&](const auto& shape) {
    for (size_t axis = 1; axis < shape.size(); ++axis)
      if (MentionsName(shape[axis], name)) return true;
    return false;
  };
  return AnyShape(task, leads) && !AnyShape(task, follows);
}

// Returns whether a size only counts rows of activations, as a sequence length does.
bool CountsRows(const Task& task, const std::string& name) {
  const auto is_last = [&](const auto& shape) {
    return !shape.empty() && MentionsName(shape.back(), name);
  };
  return !MentionsName(WeightShapesText(task), name) && !AnyShape(task, is_last);
}

// Halves a width above `floor` for which `counts` holds, unless a host case has a larger size than
// the half. It returns false if there is none.
bool HalveCount(const Task& task, Dims& widths, bool (*counts)(const Task&, const std::string&),
                int64_t floor) {
  for (auto& width : widths) {
    const int64_t half = HalfInWholeTiles(width.second);
    const auto allows_half = [&](const Case& listed) {
      const auto chosen = listed.dims.find(width.first);
      return chosen != listed.dims.end() && chosen->second <= half;
    };
    if (width.second <= floor || width.second % 2 != 0 || !counts(task, width.first) ||
        !std::ranges::all_of(task.host_cases, allows_half))
      continue;
    width.second = half;
    return true;
  }
  return false;
}

}  // namespace

uint64_t LargestCaseBytes(const Task& task, const std::vector<Case>& cases) {
  uint64_t largest = 0;
  for (const Case& listed : cases) {
    uint64_t bytes = 0;
    for (const BufferSpec& buffer :
         TaskBuffers(task, listed.dims).value_or(std::vector<BufferSpec>()))
      bytes += BytesOf(buffer);
    largest = std::max(largest, bytes);
  }
  return largest;
}

std::optional<std::vector<Case>> CasesAtOwnWidths(const Task& task, const Dims& failed) {
  if (!task.problem || task.cuda_cases.empty()) return std::nullopt;
  const std::string constructor = ConstructorText(task);
  Dims widths = task.cuda_cases.front().dims;
  std::erase_if(widths, [&](const auto& dim) { return !MentionsName(constructor, dim.first); });
  if (widths.empty()) return std::nullopt;
  const uint64_t limit = std::max(kMaxResizedCaseBytes, LargestCaseBytes(task, task.host_cases));
  const Dims own = widths;
  while (LargestCaseBytes(task, WithWidths(task.host_cases, widths)) > limit)
    if (!HalveWidest(widths, kLargestTile) && !HalveCount(task, widths, CountsMatrices, 0) &&
        !HalveWidest(widths, 0))
      return std::nullopt;
  // Widths that have had to change may shrink further. Their product estimates the arithmetic.
  while (widths != own && (ProductOf(widths) > kMaxWidthProduct ||
                           HasLargeTensor(task, WithWidths(task.host_cases, widths))))
    if (!HalveWidest(widths, kLargestTile)) break;
  // The oracle runs the reference over 100 times per case, and one in Python often loops over rows.
  while (widths != own && task.python_reference)
    if (!HalveCount(task, widths, CountsRows, kUsualRowTile)) break;
  if (std::ranges::includes(failed, widths)) return std::nullopt;
  return WithWidths(task.host_cases, widths);
}

}  // namespace warpsmith
