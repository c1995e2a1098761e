#include "evaluator/judgement/thin_cases.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>
#include <cstdint>
#include <map>
#include <numeric>
#include <string_view>

#include "common/model/candidates/lexer.h"
#include "common/model/tasks/plan.h"
#include "common/suite/task_shapes.h"
#include "common/wire/json.h"

namespace warpsmith {
namespace {

using ShapeText = std::vector<std::string>;

constexpr CaseLoad kUndefinedLoad{INFINITY, INFINITY};
// A dim may leave the multiples of its step if the case would exceed its budget by this factor.
constexpr double kStepOverrun = 8;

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

// The shapes are in the order of TaskBuffers.
std::vector<const ShapeText*> ShapesOf(const Task& task) {
  std::vector<const ShapeText*> shapes;
  for (const InputSpec& input : task.inputs) shapes.push_back(&input.shape);
  for (const OutputSpec& output : task.outputs) shapes.push_back(&output.shape);
  return shapes;
}

// Attention's scores have the square of the sequence length, which no input or output shows.
bool MayHaveScores(const Task& task) {
  const auto has = [&](std::string_view word) {
    return task.problem->source.find(word) != std::string::npos;
  };
  return has("ttention") || (has("softmax") && (has("matmul") || has("bmm") || has(" @ ")));
}

// Returns the factor by which a product of tensor `a` with tensor `b` exceeds the elements of `a`.
// Tensors without a common dim are not multiplied.
double ProductFactor(const DimNames& of_a, const std::vector<DimNames>& axes_of_b,
                     const std::vector<int64_t>& extents_of_b, bool counts_constants) {
  double factor = 1;
  bool shares = false;
  for (size_t axis = 0; axis < axes_of_b.size(); ++axis) {
    const bool is_shared = std::ranges::any_of(
        axes_of_b[axis], [&](const std::string& name) { return of_a.contains(name); });
    shares = shares || is_shared;
    if (!is_shared && (counts_constants || !axes_of_b[axis].empty()))
      factor *= static_cast<double>(extents_of_b[axis]);
  }
  return shares ? factor : 1;
}

// Returns the extent of a square matrix, whose product has a third axis of that dim, and else 1.
double SquareFactor(const std::vector<DimNames>& axes, const std::vector<int64_t>& extents) {
  const size_t rank = axes.size();
  return rank >= 2 && !axes[rank - 1].empty() && axes[rank - 1] == axes[rank - 2]
             ? static_cast<double>(extents[rank - 1])
             : 1;
}

bool MayMultiplyMatrices(const Task& task) {
  constexpr auto kProducts = std::to_array<std::string_view>({"mm", "matmul", "linear", "einsum"});
  return task.python_reference || std::ranges::any_of(kProducts, [&](std::string_view word) {
           return task.reference.find(word) != std::string::npos;
         });
}

// Every size of the dim that the importer has listed is a multiple of this, such as a number of
// groups or heads.
int64_t StepOf(const Task& task, const std::string& name) {
  int64_t step = OwnSizes(task).at(name);
  for (const Case& listed : task.host_cases)
    if (const auto size = listed.dims.find(name); size != listed.dims.end())
      step = std::gcd(step, size->second);
  return std::max<int64_t>(step, 1);
}

class Reducer {
 public:
  Reducer(const Task& task, const Reduction& reduction)
      : task_(task), reduction_(reduction), dims_(OwnSizes(task)) {
    const DimNames widths = ConstructorDims(task);
    for (auto& [name, size] : dims_) {
      if (const auto fixed = reduction.fixed.find(name); fixed != reduction.fixed.end()) {
        size = fixed->second;
        continue;
      }
      const Kind kind = widths.contains(name)        ? kWidth
                        : CountsMatrices(task, name) ? kCount
                                                     : kExtent;
      if (size > 1)
        axes_.push_back({name, kind, static_cast<int64_t>(std::bit_floor<uint64_t>(size))});
    }
  }

  // Kernels tile extents by up to 128 and widths by up to 256, and often fix a small width.
  Dims Run() {
    for (const auto& [kinds, least] : std::initializer_list<std::pair<int, int64_t>>{
             {kCount, 1}, {kExtent, 128}, {kWidth, 256}, {kExtent, 8}, {kWidth, 8}, {kAny, 1}})
      Shrink(kinds, least, true);
    const CaseLoad& budget = reduction_.budget;
    if (reduction_.below_host_cases &&
        !LoadOf(task_, dims_)
             .Fits({budget.elements * kStepOverrun, budget.operations * kStepOverrun})) {
      for (Axis& axis : axes_)
        axis.modulus = static_cast<int64_t>(std::bit_floor<uint64_t>(dims_[axis.name]));
      for (const int kinds : {int{kCount}, int{kExtent}, int{kWidth}}) Shrink(kinds, 1, false);
    }
    return dims_;
  }

 private:
  enum Kind : uint8_t { kCount = 1, kExtent = 2, kWidth = 4, kAny = 7 };
  struct Axis {
    std::string name;
    Kind kind;
    int64_t modulus;  // The dim leaves its own remainder of this power of two.
  };

  void Shrink(int kinds, int64_t least_modulus, bool keeps_step) {
    while (!LoadOf(task_, dims_).Fits(reduction_.budget)) {
      Axis* widest = nullptr;
      for (Axis& axis : axes_)
        if ((axis.kind & kinds) != 0 && axis.modulus > least_modulus &&
            (widest == nullptr || axis.modulus > widest->modulus))
          widest = &axis;
      if (widest == nullptr) return;
      widest->modulus /= 2;
      Dims smaller = dims_;
      smaller[widest->name] = std::min(dims_[widest->name], SizeAt(*widest, keeps_step));
      if (std::isfinite(LoadOf(task_, smaller).elements)) dims_ = std::move(smaller);
    }
  }

  [[nodiscard]] int64_t SizeAt(const Axis& axis, bool keeps_step) const {
    const int64_t own = OwnSizes(task_).at(axis.name);
    const int64_t period = std::lcm(axis.modulus, keeps_step ? StepOf(task_, axis.name) : 1);
    int64_t least = 2;  // PyTorch broadcasts and squeezes an axis of 1.
    if (!reduction_.below_host_cases) {
      least = own;
      for (const Case& listed : task_.host_cases)
        least = std::min(least, listed.dims.at(axis.name));
    }
    least = std::max(least, axis.modulus);
    return own <= least ? own : least + ((own - least) % period);
  }

  const Task& task_;
  const Reduction& reduction_;
  Dims dims_;
  std::vector<Axis> axes_;
};

}  // namespace

CaseLoad LoadOf(const Task& task, const Dims& dims) {
  const auto buffers = TaskBuffers(task, dims);
  if (!buffers) return kUndefinedLoad;
  std::vector<std::vector<DimNames>> axes;
  for (const ShapeText* shape : ShapesOf(task)) {
    axes.emplace_back();
    for (const std::string& extent : *shape) {
      const auto names = NamesUsed(extent).value_or(std::vector<std::string>());
      axes.back().emplace_back(names.begin(), names.end());
    }
  }
  const bool multiplies = MayMultiplyMatrices(task), has_scores = MayHaveScores(task);
  CaseLoad load;
  for (size_t a = 0; a < buffers->size(); ++a) {
    const BufferSpec& tensor = (*buffers)[a];
    if (tensor.absent) continue;
    const auto elements = static_cast<double>(ElementsOf(tensor));
    if (elements == 0) return kUndefinedLoad;
    DimNames of_a;
    for (const DimNames& axis : axes[a]) of_a.insert(axis.begin(), axis.end());
    double factor = multiplies ? SquareFactor(axes[a], tensor.shape) : 1;
    for (size_t b = 0; b < task.inputs.size(); ++b)
      if (b != a && !(*buffers)[b].absent)
        factor = std::max(factor, ProductFactor(of_a, axes[b], (*buffers)[b].shape,
                                                task.inputs[b].shape != *ShapesOf(task)[a]));
    load.elements = std::max(load.elements, elements);
    if (has_scores && tensor.shape.size() > 2) {
      const auto length =
          static_cast<double>(*std::max_element(tensor.shape.begin(), tensor.shape.end() - 1));
      factor = std::max(factor, length);
      load.elements =
          std::max(load.elements, elements * length / static_cast<double>(tensor.shape.back()));
    }
    load.operations = std::max(load.operations, elements * factor);
  }
  return load;
}

Dims OwnSizesOf(const Task& task, const DimNames& names) {
  Dims sizes = OwnSizes(task);
  std::erase_if(sizes, [&](const auto& dim) { return !names.contains(dim.first); });
  return sizes;
}

DimNames ConstructorDims(const Task& task) {
  const std::string_view source = task.problem->source;
  const size_t begin = std::min(source.rfind("def get_init_inputs"), source.size());
  const std::string text = std::string(source.substr(begin, source.find("\ndef ", begin) - begin)) +
                           WeightShapesText(task);
  DimNames names;
  for (const auto& [name, size] : OwnSizes(task))
    if (MentionsName(text, name)) names.insert(name);
  return names;
}

bool CountsMatrices(const Task& task, const std::string& name) {
  const auto leads = [&](const ShapeText* shape) {
    return shape->size() > 2 && shape->front() == name;
  };
  const auto follows = [&](const ShapeText* shape) {
    for (size_t axis = 1; axis < shape->size(); ++axis)
      if (MentionsName((*shape)[axis], name)) return true;
    return false;
  };
  const auto shapes = ShapesOf(task);
  return std::ranges::any_of(shapes, leads) && std::ranges::none_of(shapes, follows);
}

bool CountsRows(const Task& task, const std::string& name) {
  const auto is_last = [&](const ShapeText* shape) {
    return !shape->empty() && MentionsName(shape->back(), name);
  };
  return !MentionsName(WeightShapesText(task), name) &&
         std::ranges::none_of(ShapesOf(task), is_last);
}

Dims ReducedSizes(const Task& task, const Reduction& reduction) {
  return Reducer(task, reduction).Run();
}

std::vector<DimNames> UncheckedAxes(const Task& task) {
  // Kernels often treat the last axes of a tensor as one, so those should be whole together.
  std::multimap<size_t, std::string> innermost_first;
  for (const auto& dim : OwnSizes(task)) {
    const auto has_it = [&](const Case& listed) {
      return listed.role != CaseRole::kHoldout && std::ranges::count(listed.dims, dim) > 0;
    };
    if (std::ranges::any_of(task.host_cases, has_it)) continue;
    size_t later_axes = 0;
    for (const ShapeText* shape : ShapesOf(task))
      for (size_t axis = 0; axis < shape->size(); ++axis)
        if (MentionsName((*shape)[axis], dim.first))
          later_axes = std::max(later_axes, shape->size() - 1 - axis);
    innermost_first.emplace(later_axes, dim.first);
  }
  std::vector<DimNames> groups;
  for (const auto& entry : innermost_first) {
    const std::string& name = entry.second;
    const auto has_room = [&](DimNames group) {
      group.insert(name);
      return LoadOf(task, ReducedSizes(task, {OwnSizesOf(task, group), kThinCase})).Fits(kThinCase);
    };
    const auto group = std::ranges::find_if(groups, has_room);
    (group == groups.end() ? groups.emplace_back() : *group).insert(name);
  }
  return groups;
}

Dims SlightlySmallerSizes(const Task& task) {
  Dims dims = OwnSizes(task);
  for (auto& [name, size] : dims) {
    const int64_t step = StepOf(task, name), less = (size / 8 + step - 1) / step * step;
    if (less < size) size -= less;
  }
  return dims;
}

std::vector<Dims> GrowingSizes(const Task& task) {
  std::vector<Dims> growing;
  for (double elements = kThinCase.elements; elements <= kLargestFullRun.elements; elements *= 2) {
    const Dims dims = ReducedSizes(task, {.budget = {elements, kLargestFullRun.operations}});
    if (LoadOf(task, dims).Fits(kLargestFullRun) && (growing.empty() || growing.back() != dims))
      growing.push_back(dims);
  }
  return growing;
}

}  // namespace warpsmith
