#include "generator/aten/trace_reader.h"

#include <algorithm>
#include <cstdlib>

#include "generator/fusion/operations.h"

namespace warpsmith::aten {
namespace {

using fusion::Index;

tl::unexpected<Error> Malformed(const std::string& part) {
  return Fail(ErrorCode::kCorrupt, "the trace has an invalid " + part);
}

// The JSON library throws where a member is missing or has another type.
class TraceReader {
 public:
  explicit TraceReader(const Dims& dims) : dims_(dims) {}

  Result<Trace> Read(const Json& json) {
    Trace trace;
    for (const Json& node : json.at("nodes")) {
      ASSIGN_OR_RETURN(trace.nodes.emplace_back(), ReadNode(node));
    }
    for (const Json& output : json.at("outputs")) {
      ASSIGN_OR_RETURN(trace.outputs.emplace_back(), ReadTensor(output));
    }
    return trace;
  }

 private:
  Result<size_t> ReadTensor(const Json& json) const {
    if (json.get<size_t>() >= tensors_) return Malformed("tensor number");
    return json.get<size_t>();
  }

  Result<Index> ReadInteger(const Json& json) const {
    if (json.is_number_integer()) return Index(json.get<int64_t>());
    if (json.is_string()) {
      if (!dims_.contains(json.get<std::string>())) return Malformed("dimension");
      return Index::Dimension(json.get<std::string>());
    }
    const auto name = json.at(0).get<std::string>();
    ASSIGN_OR_RETURN(Index value, ReadInteger(json.at(1)));
    for (size_t i = 2; i < json.size(); ++i) {
      ASSIGN_OR_RETURN(const Index next, ReadInteger(json[i]));
      if (name == "add")
        value = value + next;
      else if (name == "mul")
        value = value * next;
      else if (name == "div" || name == "mod")
        value = name == "div" ? value / next : value % next;
      else if (name == "min" || name == "max")
        value = name == "min" ? Min(value, next) : Max(value, next);
      else
        return Malformed("integer function");
    }
    return name == "size" ? AsSize(value) : value;
  }

  Result<Argument> ReadReal(const Json& json) const {
    const auto name = json.at(0).get<std::string>();
    if (name == "constant") {
      const auto text = json.at(1).get<std::string>();
      return Argument{.kind = Argument::Kind::kReal, .real = std::strtod(text.c_str(), nullptr)};
    }
    if (name == "scalar")
      return Argument{.kind = Argument::Kind::kScalar, .text = json.at(1).get<std::string>()};
    if (name == "integer") {
      ASSIGN_OR_RETURN(const Index value, ReadInteger(json.at(1)));
      Argument integer{.kind = Argument::Kind::kInteger, .integer = value};
      return Argument{.kind = Argument::Kind::kFunction, .text = "cast", .items = {integer}};
    }
    const fusion::Operation* operation = fusion::FindOperation(name);
    if (operation == nullptr || (operation->arity == 1) != (json.size() == 2) ||
        operation->arity > 2)
      return Malformed("real function");
    ASSIGN_OR_RETURN(Argument value, ReadReal(json.at(1)));
    if (operation->arity == 1)
      return Argument{.kind = Argument::Kind::kFunction, .text = name, .items = {value}};
    for (size_t i = 2; i < json.size(); ++i) {
      ASSIGN_OR_RETURN(const Argument next, ReadReal(json[i]));
      value = Argument{.kind = Argument::Kind::kFunction, .text = name, .items = {value, next}};
    }
    return value;
  }

  Result<Argument> ReadArgument(const Json& json) const {
    Argument argument;
    if (json.is_null()) return argument;
    if (json.is_boolean())
      return Argument{.kind = Argument::Kind::kInteger, .integer = json.get<bool>() ? 1 : 0};
    if (json.is_string())
      return Argument{.kind = Argument::Kind::kText, .text = json.get<std::string>()};
    if (json.is_array()) {
      argument.kind = Argument::Kind::kList;
      for (const Json& item : json) {
        ASSIGN_OR_RETURN(argument.items.emplace_back(), ReadArgument(item));
      }
    } else if (json.contains("tensor")) {
      argument.kind = Argument::Kind::kTensor;
      ASSIGN_OR_RETURN(argument.tensor, ReadTensor(json["tensor"]));
    } else if (json.contains("integer")) {
      argument.kind = Argument::Kind::kInteger;
      ASSIGN_OR_RETURN(argument.integer, ReadInteger(json["integer"]));
    } else {
      return ReadReal(json.at("real"));
    }
    return argument;
  }

  Result<TensorType> ReadType(const Json& json) const {
    const auto name = json.at("dtype").get<std::string>();
    const auto dtype = ParseWord<Dtype>(name);
    if (!dtype) return Fail(ErrorCode::kInvalidInput, "the dtype " + name + " is not supported");
    TensorType type{.dtype = *dtype};
    for (const Json& size : json.at("shape")) {
      ASSIGN_OR_RETURN(const Index value, ReadInteger(size));
      type.shape.push_back(AsSize(value));
    }
    return type;
  }

  Result<TracedNode> ReadNode(const Json& json) {
    TracedNode node{.operation = json.at("operation").get<std::string>(),
                    .origin = json.at("origin").get<std::string>()};
    for (const auto& [name, value] : json.at("arguments").items()) {
      ASSIGN_OR_RETURN(Argument argument, ReadArgument(value));
      node.arguments.emplace_back(name, std::move(argument));
    }
    const size_t before = tensors_;
    for (const Json& result : json.at("results")) {
      node.results.emplace_back();
      if (result.is_null()) continue;
      ASSIGN_OR_RETURN(node.results.back(), ReadType(result));
      ++tensors_;
    }
    if (tensors_ == before) return Malformed("node without a result");
    return node;
  }

  const Dims& dims_;
  size_t tensors_ = 0;
};

}  // namespace

Result<Trace> ReadTrace(const Json& json, const Dims& dims) {
  try {
    if (json.contains("refusal"))
      return Fail(ErrorCode::kInvalidInput, json["refusal"].get<std::string>());
    return TraceReader(dims).Read(json);
  } catch (const Json::exception& exception) {
    return Malformed(std::string("member: ") + exception.what());
  }
}

}  // namespace warpsmith::aten
