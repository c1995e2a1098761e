#include "evaluator/recorder/runtime/entry_binding.h"

#include <algorithm>
#include <cctype>
#include <optional>
#include <string_view>
#include <utility>

#include "common/suite/signature_text.h"

namespace warpsmith::recorder {
namespace {

using ParameterKind = WarpsmithEntryParameter::Kind;

// A value that the case offers.
struct Offer {
  enum Role { kInput, kOutput, kDimension, kIntegerScalar, kRealScalar };
  Role role;
  std::string name;
  Dtype dtype;
  WarpsmithEntryArgument value;
  bool taken = false;

  [[nodiscard]] bool IsBuffer() const { return role == kInput || role == kOutput; }
};

struct Parameter {
  std::string name;
  ParameterKind kind;
  std::optional<Dtype> dtype;
  bool points_to_const;
  size_t position;
  std::optional<WarpsmithEntryArgument> value;

  [[nodiscard]] std::string Label() const {
    return name.empty() ? "parameter " + std::to_string(position + 1) : "'" + name + "'";
  }
};

using Offers = std::vector<Offer*>;
using Parameters = std::vector<Parameter*>;

// Returns 0 for a type that is not an integer.
int IntegerBytes(Dtype dtype) {
  const std::string_view word = ToString(dtype);
  if (dtype == Dtype::kBool) return 1;
  if (!word.starts_with("int") && !word.starts_with("uint")) return 0;
  return word.ends_with("64") ? 8 : word.ends_with("32") ? 4 : word.ends_with("16") ? 2 : 1;
}

bool FitsIn(int64_t value, Dtype dtype) {
  const int bits = 8 * IntegerBytes(dtype);
  if (dtype == Dtype::kBool) return value == 0 || value == 1;
  if (bits == 64) return true;
  if (ToString(dtype)[0] == 'u') return value >= 0 && value < int64_t{1} << bits;
  return value >= -(int64_t{1} << (bits - 1)) && value < int64_t{1} << (bits - 1);
}

// Code may view elements through a byte pointer, through an integer of the same width, or through a
// type that has no Dtype, such as float4.
bool CanPointAt(std::optional<Dtype> element, Dtype buffer) {
  if (!element || *element == buffer || IntegerBytes(*element) == 1) return true;
  const bool narrow_real = buffer == Dtype::kFloat16 || buffer == Dtype::kBFloat16;
  return IntegerBytes(*element) != 0 &&
         IntegerBytes(*element) == (narrow_real ? 2 : IntegerBytes(buffer));
}

std::string LooseName(std::string name) {
  for (char& letter : name)
    letter = static_cast<char>(std::tolower(static_cast<unsigned char>(letter)));
  if (name.starts_with("d_")) name.erase(0, 2);
  if (name.ends_with("_ptr")) name.resize(name.size() - 4);
  return name;
}

bool IsOneOf(const std::string& name, std::initializer_list<std::string_view> names) {
  return std::ranges::count(names, LooseName(name)) > 0;
}

std::vector<Offer> OffersOf(const RecordRequest& request) {
  std::vector<Offer> offers;
  for (const auto& [spec, address, bytes] : request.buffers) {
    const auto role = spec.role == BufferRole::kInput ? Offer::kInput : Offer::kOutput;
    const Offer offer{role, spec.name, spec.dtype, {static_cast<int64_t>(address), 0}};
    // An output that updates an input in place has its name, and takes its position.
    const auto updated = std::ranges::find(offers, spec.name, &Offer::name);
    if (updated == offers.end())
      offers.push_back(offer);
    else
      *updated = offer;
  }
  for (const std::string& name : request.dim_order)
    if (const auto size = request.dims.find(name); size != request.dims.end())
      offers.push_back({Offer::kDimension,
                        name,
                        Dtype::kInt64,
                        {size->second, static_cast<double>(size->second)}});
  for (const CaseScalar& scalar : request.scalars) {
    const bool integer = IntegerBytes(scalar.dtype) != 0;
    offers.push_back({integer ? Offer::kIntegerScalar : Offer::kRealScalar,
                      scalar.name,
                      scalar.dtype,
                      {integer ? static_cast<int64_t>(scalar.value) : 0, scalar.value}});
  }
  return offers;
}

std::string ExpectedSignature(const std::vector<Offer>& offers) {
  SignatureText text;
  for (const Offer& offer : offers) {
    switch (offer.role) {
      case Offer::kInput: text.AddInput(offer.dtype, offer.name); break;
      case Offer::kOutput: text.AddOutput(offer.dtype, offer.name); break;
      case Offer::kDimension: text.AddDimension(offer.name); break;
      default: text.AddScalar(offer.dtype, offer.name);
    }
  }
  return text.Declaration();
}

tl::unexpected<Error> Mismatch(std::string reason) {
  return Fail(ErrorCode::kInvalidInput, std::move(reason));
}

class Binder {
 public:
  Binder(const WarpsmithEntry& entry, const RecordRequest& request) : offers_(OffersOf(request)) {
    if (!request.buffers.empty()) first_shape_ = request.buffers[0].spec.shape;
    std::string_view names = entry.names;
    for (size_t i = 0; i < entry.parameter_count; ++i) {
      const std::string_view name = names.substr(0, names.find(','));
      names.remove_prefix(std::min(name.size() + 1, names.size()));
      const auto& [kind, dtype, points_to_const] = entry.parameters[i];
      parameters_.push_back({std::string(name), kind,
                             ParseWord<Dtype>(dtype == nullptr ? "" : dtype), points_to_const, i});
    }
  }

  Result<EntryBinding> Run() {
    for (Parameter& parameter : parameters_) {
      if (parameter.kind == ParameterKind::kOther)
        return Mismatch(parameter.Label() + " is not a pointer, a number or a stream");
      if (parameter.kind == ParameterKind::kStream) parameter.value = {0, 0};
    }
    BindShape();
    RETURN_IF_ERROR(BindElementCount());
    RETURN_IF_ERROR(BindNames(false));
    RETURN_IF_ERROR(BindNames(true));
    RETURN_IF_ERROR(BindPointers());
    RETURN_IF_ERROR(BindInOrder(Unbound(ParameterKind::kReal), Free({Offer::kRealScalar}),
                                "floating-point parameters", "floating-point scalars"));
    RETURN_IF_ERROR(BindIntegers());
    for (const Parameter& parameter : parameters_) binding_.arguments.push_back(*parameter.value);
    return std::move(binding_);
  }

  [[nodiscard]] const std::vector<Offer>& offers() const { return offers_; }

 private:
  Parameters Unbound(ParameterKind kind) {
    Parameters found;
    for (Parameter& parameter : parameters_)
      if (parameter.kind == kind && !parameter.value) found.push_back(&parameter);
    return found;
  }

  // Returns the offers that no parameter has taken, role by role.
  Offers Free(std::initializer_list<Offer::Role> roles) {
    Offers found;
    for (const Offer::Role role : roles)
      for (Offer& offer : offers_)
        if (offer.role == role && !offer.taken) found.push_back(&offer);
    return found;
  }

  Offers FreeBuffers() {
    Offers found;
    for (Offer& offer : offers_)
      if (offer.IsBuffer() && !offer.taken) found.push_back(&offer);
    return found;
  }

  [[nodiscard]] bool NamesAnOffer(const Parameter& parameter, Offer::Role role) const {
    return std::ranges::any_of(offers_, [&](const Offer& offer) {
      return offer.role == role && LooseName(offer.name) == LooseName(parameter.name);
    });
  }

  [[nodiscard]] bool PrecedesAPointer(const Parameter& parameter) const {
    return std::ranges::any_of(parameters_, [&](const Parameter& other) {
      return other.kind == ParameterKind::kPointer && other.position > parameter.position;
    });
  }

  static Status Assign(Parameter& parameter, Offer& offer) {
    const std::string type(CudaTypeName(parameter.dtype.value_or(offer.dtype)));
    if (offer.IsBuffer() && !CanPointAt(parameter.dtype, offer.dtype))
      return Mismatch(parameter.Label() + " points at " + type + ", but the buffer '" + offer.name +
                      "' holds " + std::string(CudaTypeName(offer.dtype)));
    if (offer.role == Offer::kOutput && parameter.points_to_const)
      return Mismatch(parameter.Label() + " points at const, but '" + offer.name +
                      "' is an output");
    if (parameter.kind == ParameterKind::kInteger && !FitsIn(offer.value.integer, *parameter.dtype))
      return Mismatch(parameter.Label() + " has the type " + type + ", which cannot hold " +
                      offer.name + " = " + std::to_string(offer.value.integer));
    parameter.value = offer.value;
    offer.taken = true;
    return {};
  }

  // Tensara passes `const size_t* shape, size_t ndim` in place of the dimensions.
  void BindShape() {
    for (Parameter* shape : Unbound(ParameterKind::kPointer)) {
      const int bytes = shape->dtype ? IntegerBytes(*shape->dtype) : 0;
      const std::string name = LooseName(shape->name);
      if (bytes < 4 || !(name.ends_with("shape") || IsOneOf(name, {"dims", "sizes"})) ||
          NamesAnOffer(*shape, Offer::kInput) || NamesAnOffer(*shape, Offer::kOutput))
        continue;
      binding_.shape_parameter = static_cast<int>(shape->position);
      for (const int64_t& size : first_shape_)
        binding_.shape.append(reinterpret_cast<const char*>(&size), bytes);
      shape->value = {0, 0};
      for (Parameter* rank : Unbound(ParameterKind::kInteger))
        if (IsOneOf(rank->name, {"ndim", "ndims", "n_dims", "num_dims", "rank"}))
          rank->value = {static_cast<int64_t>(first_shape_.size()), 0};
      sizes_given_ = true;
      return;
    }
  }

  // A single size cannot describe several dimensions, so it is the element count. The exception is
  // a size that names one dimension and is not a usual name for a count.
  Status BindElementCount() {
    Parameters sizes = Unbound(ParameterKind::kInteger);
    const bool has_scalars = !Free({Offer::kIntegerScalar}).empty();
    std::erase_if(sizes, [&](const Parameter* size) {
      return NamesAnOffer(*size, Offer::kIntegerScalar) || (has_scalars && PrecedesAPointer(*size));
    });
    if (sizes_given_ || sizes.size() != 1 || Free({Offer::kDimension}).size() < 2) return {};
    Parameter& size = *sizes[0];
    if (!IsOneOf(size.name, {"n", "size", "numel", "count", "total", "len", "length"})) {
      const std::string name = LooseName(size.name);
      const bool counts = name.empty() || name.find("elem") != std::string::npos ||
                          name.starts_with("total") || IsOneOf(name, {"num", "nel", "sz"});
      if (!counts || NamesAnOffer(size, Offer::kDimension)) return {};
    }
    Offer count{Offer::kDimension, "the element count", Dtype::kInt64, {1, 0}};
    for (const int64_t each : first_shape_) count.value.integer *= each;
    sizes_given_ = true;
    return Assign(size, count);
  }

  Status BindNames(bool loosely) {
    const auto matches = [&](const Parameter& parameter, const Offer& offer) {
      if (parameter.value || offer.taken ||
          offer.IsBuffer() != (parameter.kind == ParameterKind::kPointer) ||
          (offer.role == Offer::kRealScalar && parameter.kind != ParameterKind::kReal))
        return false;
      return loosely ? LooseName(parameter.name) == LooseName(offer.name)
                     : parameter.name == offer.name;
    };
    for (Parameter& parameter : parameters_) {
      Offers named;
      for (Offer& offer : offers_)
        if (matches(parameter, offer)) named.push_back(&offer);
      if (named.size() != 1) continue;
      // Authors reuse short names freely. A pointer named like a buffer of the other role, such as
      // `const float* y` where y is the output, binds in order.
      if (named[0]->role == Offer::kOutput && parameter.points_to_const) continue;
      RETURN_IF_ERROR(Assign(parameter, *named[0]));
    }
    return {};
  }

  static Status BindInOrder(const Parameters& parameters, const Offers& offers,
                            const std::string& parameter_words, const std::string& offer_words) {
    if (!parameters.empty() && parameters.size() != offers.size())
      return CountMismatch(parameters, offers, parameter_words, offer_words);
    for (size_t i = 0; i < parameters.size(); ++i)
      RETURN_IF_ERROR(Assign(*parameters[i], *offers[i]));
    return {};
  }

  static tl::unexpected<Error> CountMismatch(const Parameters& parameters, const Offers& offers,
                                             const std::string& parameter_words,
                                             const std::string& offer_words) {
    std::string left, right;
    for (const Parameter* parameter : parameters)
      left += (left.empty() ? "" : ", ") + parameter->Label();
    for (const Offer* offer : offers) right += (right.empty() ? "'" : ", '") + offer->name + "'";
    return Mismatch("the remaining " + parameter_words + " (" + (left.empty() ? "none" : left) +
                    ") do not match the remaining " + offer_words + " (" +
                    (right.empty() ? "none" : right) + ")");
  }

  Status BindPointers() {
    Parameters pointers = Unbound(ParameterKind::kPointer);
    Offers buffers = FreeBuffers();
    if (pointers.size() != buffers.size())
      return CountMismatch(pointers, buffers, "pointers", "buffers");
    const auto is_const = [](const Parameter* parameter) { return parameter->points_to_const; };
    if (std::cmp_equal(std::ranges::count_if(pointers, is_const), Free({Offer::kInput}).size())) {
      std::ranges::stable_partition(pointers, is_const);
      buffers = Free({Offer::kInput, Offer::kOutput});
    }
    return BindInOrder(pointers, buffers, "pointers", "buffers");
  }

  Status BindIntegers() {
    Parameters integers = Unbound(ParameterKind::kInteger);
    if (integers.empty()) return {};
    const Offers dimensions = sizes_given_ ? Offers{} : Free({Offer::kDimension});
    const Offers scalars = Free({Offer::kIntegerScalar});
    const bool scalars_first = PrecedesAPointer(*integers[0]);

    Offers offers = scalars_first ? scalars : dimensions;
    if (offers.size() != integers.size()) {
      const Offers& others = scalars_first ? dimensions : scalars;
      if (others.size() == integers.size() && scalars_first) offers.clear();
      offers.insert(offers.end(), others.begin(), others.end());
    }
    if (scalars.empty()) RETURN_IF_ERROR(CheckDimensionOrder(integers, offers));
    return BindInOrder(integers, offers, "integers", "dimensions and integer scalars");
  }

  // Rejects `(int rows, int N)` for the dimensions (n, d): the name says that N is n, but the order
  // says that it is d.
  Status CheckDimensionOrder(const Parameters& unbound, const Offers& free) {
    Parameters sizes;
    for (Parameter& parameter : parameters_)
      if (parameter.kind == ParameterKind::kInteger &&
          !NamesAnOffer(parameter, Offer::kIntegerScalar))
        sizes.push_back(&parameter);
    Offers dimensions;
    for (Offer& offer : offers_)
      if (offer.role == Offer::kDimension) dimensions.push_back(&offer);
    if (sizes.size() != dimensions.size() || unbound.size() != free.size()) return {};
    for (size_t i = 0; i < unbound.size(); ++i) {
      const Offer* by_order = dimensions[std::ranges::find(sizes, unbound[i]) - sizes.begin()];
      if (by_order != free[i])
        return Mismatch(unbound[i]->Label() + " is ambiguous: its position selects '" +
                        by_order->name + "', but the other names leave '" + free[i]->name + "'");
    }
    return {};
  }

  std::vector<Offer> offers_;
  std::vector<Parameter> parameters_;
  std::vector<int64_t> first_shape_;
  bool sizes_given_ = false;  // A shape or an element count replaces the dimensions.
  EntryBinding binding_;
};

}  // namespace

Result<EntryBinding> BindEntry(const WarpsmithEntry& entry, const RecordRequest& request) {
  Binder binder(entry, request);
  auto binding = binder.Run();
  if (binding) return binding;
  return Mismatch(std::string("the parameters of ") + entry.function + " do not match the task: " +
                  binding.error().message + ". Expected: " + ExpectedSignature(binder.offers()));
}

}  // namespace warpsmith::recorder
