// The examples of devices/device/prelude.md as candidates, and the functions that it describes.
#pragma once

#include <cctype>
#include <filesystem>
#include <fstream>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace warpsmith {

struct PreludeExample {
  std::string candidate;            // a whole one: plan, includes, and the example as its kernel k
  std::string code;                 // the example without its comments
  std::set<std::string> described;  // functions and types that its comments describe
  bool needs_gpu = false;           // it includes what no host device has
};

// "T f<N = 1>(T x), g: what" -> f, g: the last word of each part, brackets left out.
inline std::set<std::string> NamesOfSignature(const std::string& line) {
  std::set<std::string> names;
  std::string word;
  int depth = 0;
  for (const char c : line) {
    if (c == '(' || c == '<' || c == '[') ++depth;
    if (depth == 0 && (std::isalnum(static_cast<unsigned char>(c)) || c == '_')) {
      word += c;
    } else if (depth == 0 && (c == ',' || c == ':')) {
      names.insert(std::exchange(word, ""));
      if (c == ':') return names;
    } else if (depth == 0 && c == ' ') {
      word.clear();
    }
    if (c == ')' || c == '>' || c == ']') --depth;
  }
  return {};  // a remark
}

inline std::vector<PreludeExample> PreludeExamples(const std::filesystem::path& page) {
  std::ifstream file(page);
  std::vector<PreludeExample> examples;
  std::string includes, body, signature;
  bool inside = false;
  for (std::string line; std::getline(file, line);) {
    if (line == "```cuda") {
      inside = true;
      includes = body = "";
      examples.emplace_back();
      continue;
    }
    if (!inside) continue;
    PreludeExample& example = examples.back();
    const bool goes_on = line.starts_with("//   ");
    if (!goes_on) {
      example.described.merge(NamesOfSignature(signature));
      signature.clear();
    }
    if (line == "```") {
      inside = false;
      example.needs_gpu = !includes.empty();
      example.code = body;
      example.candidate =
          "/* warpsmith\nlaunches:\n  - {kernel: k, grid: 1, block: 128, args: \"x, y, n\"}\n*/\n" +
          includes + "__global__ void k(const float* x, float* y, int n) {\n" + body + "}\n";
    } else if (line.starts_with("//")) {
      signature += line.substr(goes_on ? 4 : 3);
    } else {
      (line.starts_with("#include") ? includes : body) += line + "\n";
    }
  }
  return examples;
}

}  // namespace warpsmith
