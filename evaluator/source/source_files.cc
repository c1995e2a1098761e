#include "evaluator/source/source_files.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/model/candidates/file_sections.h"

namespace warpsmith {
namespace {

constexpr size_t kMaxFileNameBytes = 200;

// Resolves `.` and `..`. Returns nothing for a path that is absolute or leaves the root.
std::optional<std::string> NormalizePath(std::string_view path) {
  if (path.starts_with('/')) return std::nullopt;
  std::string normal;
  while (!path.empty()) {
    const std::string_view part = path.substr(0, path.find('/'));
    path.remove_prefix(std::min(part.size() + 1, path.size()));
    if (part == "..") {
      if (normal.empty()) return std::nullopt;
      const size_t slash = normal.rfind('/');
      normal.resize(slash == std::string::npos ? 0 : slash);
    } else if (!part.empty() && part != ".") {
      normal.append(normal.empty() ? "" : "/").append(part);
    }
  }
  return normal;
}

}  // namespace

Result<SourceFiles> SourceFiles::Split(std::string_view source, TokenStore& store) {
  source = store.Keep(std::string(source));
  SourceFiles split;
  for (size_t at = 0; at < source.size(); at += split.lines_.back().size() + 1)
    split.lines_.push_back(source.substr(at, source.find('\n', at) - at));
  const std::vector<FileSection> sections = SplitFiles(source, /*starts_in_python=*/false);
  Tokens leading = Lex(sections[0].text, store);
  if (!leading.empty() || sections.size() == 1)
    split.files_.push_back({"candidate.cu", 1, std::move(leading)});
  int line = 0;  // This is the line of the marker.
  for (size_t i = 1; i < sections.size(); ++i) {
    line += static_cast<int>(std::ranges::count(sections[i - 1].text, '\n')) + 1;
    const auto reject = [&](std::string_view why) {
      return Fail(ErrorCode::kInvalidInput, fmt::format("line {}: {}", line, why));
    };
    const auto name = NormalizePath(sections[i].name);
    if (!name || name->empty() || name->size() > kMaxFileNameBytes)
      return reject(fmt::format("a file's name must be a relative path of at most {} characters",
                                kMaxFileNameBytes));
    if (std::ranges::count(split.files_, *name, &SourceFile::name) != 0)
      return reject(fmt::format("there is already a file {}", *name));
    if (split.files_.size() == kMaxSourceFiles)
      return reject(fmt::format("a candidate may have at most {} files", kMaxSourceFiles));
    split.files_.push_back({*name, line + 1, Lex(sections[i].text, store, line + 1)});
  }
  return split;
}

std::optional<size_t> SourceFiles::Find(std::string_view name, size_t from) const {
  const std::string& includer = files_[from].name;
  const std::string beside = includer.substr(0, includer.rfind('/') + 1).append(name);
  const auto rooted = NormalizePath(name);
  for (const auto& path : {name.starts_with('/') ? std::nullopt : NormalizePath(beside), rooted})
    for (size_t i = 0; path && i < files_.size(); ++i)
      if (files_[i].name == *path) return i;
  const std::string suffix = "/" + rooted.value_or("");
  for (size_t i = 0; i < files_.size(); ++i)
    if (files_[i].name.ends_with(suffix)) return i;
  return std::nullopt;
}

SourceLocation SourceFiles::Locate(int line) const {
  const auto after = std::ranges::upper_bound(files_, line, {}, &SourceFile::first_line);
  const SourceFile& file = after == files_.begin() ? files_.front() : *(after - 1);
  return {file.name, std::max(1, line - file.first_line + 1)};
}

std::string SourceFiles::Describe(int line) const {
  const SourceLocation location = Locate(line);
  return files_.size() == 1 ? fmt::format("line {}", location.line)
                            : fmt::format("line {} of {}", location.line, location.file);
}

tl::unexpected<Error> SourceFiles::Rejection(int line, std::string_view message) const {
  return Fail(ErrorCode::kInvalidInput, fmt::format("{}: {}", Describe(line), message));
}

tl::unexpected<Error> SourceFiles::SyntaxError(int line, std::string_view message) const {
  const SourceLocation location = Locate(line);
  return Fail(ErrorCode::kCorrupt,
              fmt::format("{}:{}: error: {}", location.file, location.line, message));
}

std::string_view SourceFiles::LineText(SourceLocation location) const {
  const auto file = std::ranges::find(files_, location.file, &SourceFile::name);
  if (file == files_.end() || location.line < 1) return {};
  const size_t index = static_cast<size_t>(file->first_line - 1) + (location.line - 1);
  return index < lines_.size() ? lines_[index] : std::string_view();
}

}  // namespace warpsmith
