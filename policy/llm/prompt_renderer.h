// Prompts from templates in files, by Jinja itself (prompts/render.py, a process of its own that
// lives as long as this object, since starting one for each prompt would take longer than all the
// rest).
#pragma once

#include <filesystem>
#include <string>
#include <string_view>

#include "common/base/result.h"
#include "common/runtime/line_process.h"

namespace warpsmith {

// Thread-compatible. The thread that renders first must live as long as this does.
class PromptRenderer {
 public:
  // `folder`: templates that count before those that ship; empty: none.
  explicit PromptRenderer(const std::filesystem::path& folder);

  // `data`: a JSON object (core/prompt_data.h). kInvalidInput: what is wrong with the template, and
  // where; kMissing: no Python with Jinja; kTimeout: a template that does not end.
  Result<std::string> Render(std::string_view name, std::string_view data);

  // devices/device/prelude.md, as it ships.
  static Result<std::string> PreludePage();

 private:
  LineProcess child_;
};

}  // namespace warpsmith
