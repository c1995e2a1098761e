// Splits arbitrary bytes as a candidate's source. Neither part may gain a directive that the
// splitter did not write, because such a directive could read a file.
#include <string_view>

#include "common/base/check.h"
#include "common/model/candidates/candidate.h"
#include "evaluator/source/device_source.h"
#include "evaluator/source/headers.h"
#include "evaluator/source/host_source.h"
#include "evaluator/source/kernel_name.h"
#include "evaluator/source/messages.h"
#include "tests/fuzz/target.h"

namespace warpsmith {
namespace {

void CheckDirectives(std::string_view text) {
  while (!text.empty()) {
    std::string_view line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(line.size() + 1, text.size()));
    line.remove_prefix(std::min(line.find_first_not_of(' '), line.size()));
    if (line.starts_with("#include <"))
      CHECK(IsPlainHeaderName(line.substr(10, line.size() - 11)), "an include has a plain name");
    else if (line.starts_with('#'))
      CHECK(line.starts_with("#line ") || line.starts_with("#pragma GCC poison") ||
                line == "#define NDEBUG",
            "the splitter wrote the directive");
  }
}

void SplitAs(CandidateForm form, std::string_view source) {
  SourceOptions options;
  options.form = form;
  const auto program = ParseProgram(source, options);
  if (!program) return;
  if (const auto host = MakeHostSource(*program))
    for (const HostUnitSource& unit : host->units) CheckDirectives(unit.text);
  std::vector<DeviceReference> kernels;
  for (size_t unit = 0; unit < program->units.size(); ++unit)
    for (const Declaration& found : program->units[unit].device.parsed.declarations)
      if (found.global && !found.names.empty())
        kernels.push_back({unit, std::string(found.names[0])});
  const auto device = MakeDeviceSource(*program, kernels, {});
  if (!device) return;
  CheckDirectives(device->text);
  MapDeviceLines(source, device->origins, program->files);
  PublicHostLog(source, program->files);
}

void TrySource(std::string_view source) {
  (void)FormOf(source);
  (void)DeviceKernelName(source, {});
  SplitAs(CandidateForm::kLauncher, source);
  SplitAs(CandidateForm::kModelNew, source);
}

}  // namespace
}  // namespace warpsmith

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  warpsmith::TrySource({reinterpret_cast<const char*>(data), size});
  return 0;
}
