#include "common/suite/yaml_tree.h"

#include <fmt/format.h>
#include <yaml-cpp/eventhandler.h>
#include <yaml-cpp/exceptions.h>
#include <yaml-cpp/mark.h>
#include <yaml-cpp/parser.h>

#include <algorithm>
#include <istream>
#include <map>
#include <streambuf>
#include <tuple>

#include "common/suite/source_encoding.h"
#include "common/suite/yaml_anchors.h"
#include "common/suite/yaml_text.h"

namespace warpsmith {
namespace {

// A short file of a kind that may be very long gets the alias budget of a file of this size.
constexpr size_t kLeastAliasBase = size_t{4} << 20;
constexpr size_t kAliasExpansion = 16;
constexpr size_t kMaxYamlItems = 100'000;  // This limits each list and each map.
constexpr int kSuspectOpenBrackets = 4096;

// Leaves the parser at once; caught in ParseYaml.
struct Stop {
  YamlPlace place;
  std::string text;
  bool is_too_deep = false;
};

YamlPlace PlaceOf(const YAML::Mark& mark) { return {mark.line + 1, mark.column + 1}; }

class TreeBuilder : public YAML::EventHandler {
 public:
  TreeBuilder(const YamlLimits& limits, size_t text_bytes, YamlProblems* problems)
      : limits_(limits),
        problems_(problems),
        anchors_(kAliasExpansion *
                 std::min(limits.max_bytes, std::max(text_bytes, kLeastAliasBase))) {}

  YamlNode root;

  void OnDocumentStart(const YAML::Mark&) override {}
  void OnDocumentEnd() override {}
  void OnAnchor(const YAML::Mark& mark, const std::string&) override {
    if (limits_.strict) NoAnchors(mark);
  }
  void OnAlias(const YAML::Mark& mark, YAML::anchor_t anchor) override {
    auto node = anchors_.Expand(anchor, limits_.max_depth - static_cast<int>(open_.size()));
    if (!node) throw Stop{PlaceOf(mark), node.error().message};
    node->place = PlaceOf(mark);
    Place(std::move(*node), YAML::NullAnchor);
  }

  void OnNull(const YAML::Mark& mark, YAML::anchor_t anchor) override {
    Place(YamlNode{.kind = YamlNode::Kind::kNull, .place = PlaceOf(mark)}, anchor);
  }

  void OnScalar(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                const std::string& value) override {
    RejectTag(mark, tag);
    Place(YamlNode{.kind = YamlNode::Kind::kScalar,
                   .place = PlaceOf(mark),
                   .text = value,
                   .quoted = tag == "!"},
          anchor);
  }

  void OnSequenceStart(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                       YAML::EmitterStyle::value) override {
    Open(YamlNode::Kind::kList, mark, tag, anchor);
  }
  void OnSequenceEnd() override { Close(); }

  void OnMapStart(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                  YAML::EmitterStyle::value) override {
    Open(YamlNode::Kind::kMap, mark, tag, anchor);
  }
  void OnMapEnd() override { Close(); }

 private:
  struct Frame {
    YamlNode node;
    YAML::anchor_t anchor = YAML::NullAnchor;
    std::optional<YamlNode> key;  // a map's key that waits for its value
    std::map<std::string, YamlPlace> keys;
  };

  [[noreturn]] static void NoAnchors(const YAML::Mark& mark) {
    throw Stop{PlaceOf(mark),
               "anchors and aliases are not allowed; write the value out, or quote a string that "
               "begins with & or *"};
  }
  static void RejectTag(const YAML::Mark& mark, const std::string& tag) {
    // yaml-cpp marks what was quoted or written as a block with the tag "!", and plain text with
    // "?".
    if (tag == "?" || tag == "!" || tag.empty()) return;
    if (tag.find("python/") != std::string::npos)
      throw Stop{PlaceOf(mark),
                 "a tag for a Python object; save the file with yaml.safe_dump instead of "
                 "yaml.dump, and convert NumPy and PyTorch values to plain numbers and lists"};
    throw Stop{PlaceOf(mark), "tags are not allowed; write the plain value"};
  }

  void Open(YamlNode::Kind kind, const YAML::Mark& mark, const std::string& tag,
            YAML::anchor_t anchor) {
    RejectTag(mark, tag);
    if (static_cast<int>(open_.size()) >= limits_.max_depth)
      throw Stop{PlaceOf(mark), fmt::format("nested more than {} deep", limits_.max_depth), true};
    open_.push_back({.node = {.kind = kind, .place = PlaceOf(mark)}, .anchor = anchor});
  }

  void Close() {
    YamlNode node = std::move(open_.back().node);
    const YAML::anchor_t anchor = open_.back().anchor;
    open_.pop_back();
    if (!limits_.strict) ApplyMergeKey(node, problems_);
    Place(std::move(node), anchor);
  }

  // Puts a finished node where it belongs.
  void Place(YamlNode node, YAML::anchor_t anchor) {
    if (anchor != YAML::NullAnchor) {
      const Status defined = anchors_.Define(anchor, node);
      if (!defined) throw Stop{node.place, defined.error().message};
    }
    if (open_.empty()) {
      root = std::move(node);
      return;
    }
    Frame& frame = open_.back();
    if (frame.node.items.size() + frame.node.entries.size() == kMaxYamlItems)
      throw Stop{frame.node.place,
                 fmt::format("more than {} items in one list or map", kMaxYamlItems)};
    if (frame.node.is_list()) {
      frame.node.items.push_back(std::move(node));
    } else if (!frame.key) {
      if (!node.is_scalar()) throw Stop{node.place, "a key must be a plain name"};
      frame.key = std::move(node);
    } else {
      const auto [known, added] = frame.keys.emplace(frame.key->text, frame.key->place);
      if (added)
        frame.node.entries.push_back({std::move(*frame.key), std::move(node)});
      else
        problems_->AddTwice(*frame.key, known->second,
                            fmt::format("`{}` appears twice; keep one of them", frame.key->text));
      frame.key.reset();
    }
  }

  const YamlLimits limits_;
  YamlProblems* problems_;
  YamlAnchors anchors_;
  std::vector<Frame> open_;
};

class ViewBuffer : public std::streambuf {
 public:
  explicit ViewBuffer(std::string_view text) {
    char* begin = const_cast<char*>(text.data());  // only ever read
    setg(begin, begin, begin + text.size());
  }
};

// Returns a prefix of the text that is nested far too deeply, or else the whole text. yaml-cpp
// stores every token up to a bracket's partner before it reports the bracket, which takes 250 times
// the memory of a text of brackets.
std::string_view UpToExcessiveNesting(std::string_view text, const YamlLimits& limits) {
  size_t end = 0;
  for (int open = 0; open < kSuspectOpenBrackets; ++end) {
    if (end == text.size()) return text;
    if (text[end] == '[' || text[end] == '{') ++open;
    if ((text[end] == ']' || text[end] == '}') && open > 0) --open;
  }
  // The brackets may be text, which only the parser knows. It reads a bracket that the prefix
  // leaves open as a key of a further map, so the limit needs a margin.
  const YamlLimits generous{limits.max_bytes, 4 * limits.max_depth, limits.strict};
  try {
    ViewBuffer buffer(text.substr(0, end));
    std::istream stream(&buffer);
    YamlProblems ignored;
    TreeBuilder builder(generous, text.size(), &ignored);
    YAML::Parser(stream).HandleNextDocument(builder);
  } catch (const Stop& stop) {
    if (stop.is_too_deep) return text.substr(0, end);
  } catch (const std::exception&) {
    return text;  // A prefix need not be valid.
  }
  return text;
}

}  // namespace

std::string YamlProblem::Told(int lines_before) const {
  if (!first) return text;
  return fmt::format("{} (the first is on line {})", text, first->line + lines_before);
}

void YamlProblems::AddTwice(const YamlNode& again, YamlPlace first, std::string text) {
  const size_t before = problems_.size();
  Add(again, std::move(text));
  if (problems_.size() > before) problems_.back().first = first;
}

void YamlProblems::Add(YamlPlace place, std::string text) {
  if (problems_.size() >= kMax) {
    ++more_;
    return;
  }
  for (char& c : text)  // what stands in a file must not move a terminal's cursor
    if ((static_cast<unsigned char>(c) < 32 && c != '\n') || c == 127) c = ' ';
  problems_.push_back({place, std::move(text), std::nullopt});
}

std::string YamlProblems::ToString(std::string_view file) const {
  const bool explained = likely_cause_ && !empty();
  auto sorted = explained ? std::vector{*likely_cause_} : problems_;
  std::stable_sort(sorted.begin(), sorted.end(), [](const auto& a, const auto& b) {
    return std::tie(a.place.line, a.place.column) < std::tie(b.place.line, b.place.column);
  });
  // A mistake in an anchored value is found once for each alias.
  const auto same = [](const YamlProblem& a, const YamlProblem& b) {
    return a.place.line == b.place.line && a.place.column == b.place.column && a.text == b.text;
  };
  sorted.erase(std::unique(sorted.begin(), sorted.end(), same), sorted.end());
  std::string text;
  for (const auto& p : sorted)
    text += fmt::format("{}{}:{}:{}: {}", text.empty() ? "" : "\n", file, p.place.line,
                        p.place.column, p.Told());
  if (more_ > 0 && !explained) text += fmt::format("\n{}: and {} more problems", file, more_);
  return text;
}

std::optional<YamlNode> ParseYaml(std::string_view text, const YamlLimits& limits,
                                  YamlProblems* problems) {
  if (text.size() > limits.max_bytes) {
    problems->Add(YamlPlace{},
                  fmt::format("{} bytes; at most {} are allowed", text.size(), limits.max_bytes));
    return std::nullopt;
  }
  const Result<std::string> decoded = limits.strict ? std::string(text) : DecodeSource(text);
  if (!decoded) {
    problems->Add(YamlPlace{}, decoded.error().message);
    return std::nullopt;
  }
  text = *decoded;
  if (const auto nul = text.find('\0'); nul != std::string_view::npos) {
    const int line = static_cast<int>(std::count(text.begin(), text.begin() + nul, '\n')) + 1;
    problems->Add(YamlPlace{line, 1}, "a NUL byte; write plain text in UTF-8");
    return std::nullopt;
  }
  if (!limits.strict) problems->SetLikelyCause(FindPastingMistake(text));
  try {
    ViewBuffer buffer(UpToExcessiveNesting(text, limits));
    std::istream stream(&buffer);
    YAML::Parser parser(stream);
    TreeBuilder builder(limits, text.size(), problems);
    if (!parser.HandleNextDocument(builder)) {
      problems->Add(YamlPlace{}, "the file is empty");
      return std::nullopt;
    }
    YamlProblems ignored;
    TreeBuilder second(limits, text.size(), &ignored);
    // A closing `---` begins an empty document, which is harmless. The count is bounded because
    // yaml-cpp returns empty documents forever at some stray tokens.
    for (int empty = 0; parser.HandleNextDocument(second); ++empty) {
      if (second.root.kind == YamlNode::Kind::kNull && empty == 0 && !limits.strict) continue;
      problems->Add(second.root, "a second document begins here; keep one per file");
      return std::nullopt;
    }
    return std::move(builder.root);
  } catch (const Stop& stop) {
    problems->Add(stop.place, stop.text);
  } catch (const YAML::Exception& e) {
    problems->Add(e.mark.is_null() ? YamlPlace{} : PlaceOf(e.mark), "not valid YAML: " + e.msg);
  } catch (const std::exception& e) {
    problems->Add(YamlPlace{}, fmt::format("not valid YAML: {}", e.what()));
  }
  return std::nullopt;
}

}  // namespace warpsmith
