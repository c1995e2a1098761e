#include "evaluator/shell/own_widths.h"

#include <algorithm>
#include <string>
#include <string_view>

#include "common/model/plan.h"
#include "common/suite/task_shapes.h"
#include "common/wire/json.h"
#include "evaluator/judgement/accepted_sizes.h"
#include "evaluator/source/lexer.h"

namespace warpsmith {
namespace {

constexpr double kMaxWidthProduct = 512.0 * 512 * 512;
constexpr int64_t kLargestTile = 256;

bool MentionsName(std::string_view text, std::string_view name) {
  for (size_t at = text.find(name); at != std::string_view::npos; at = text.find(name, at + 1)) {
    const size_t end = at + name.size();
    if ((at == 0 || !IsWordCharacter(text[at - 1])) &&
        (end == text.size() || !IsWordCharacter(text[end])))
      return true;
  }
  return false;
}

// Returns the weights' shapes and the body of get_init_inputs, which name the constructor's sizes.
std::string ConstructorText(const Task& task) {
  const std::string_view source = task.problem->source;
  const size_t begin = std::min(source.rfind("def get_init_inputs"), source.size());
  std::string text(source.substr(begin, source.find("\ndef ", begin) - begin));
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

// Returns false, and changes nothing, if the largest width is odd or at most `floor`.
bool HalveWidest(Dims& widths, int64_t floor) {
  const int64_t widest = std::ranges::max_element(widths, {}, &Dims::value_type::second)->second;
  if (widest % 2 != 0 || widest <= floor) return false;
  for (auto& [name, size] : widths)
    if (size == widest) size = HalfInWholeTiles(size);
  return true;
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
    if (!HalveWidest(widths, 0)) return std::nullopt;
  // Widths that have had to change may shrink further. Their product estimates the arithmetic.
  while (widths != own && ProductOf(widths) > kMaxWidthProduct)
    if (!HalveWidest(widths, kLargestTile)) break;
  if (std::ranges::includes(failed, widths)) return std::nullopt;
  return WithWidths(task.host_cases, widths);
}

}  // namespace warpsmith
