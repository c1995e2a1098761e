#include "common/wire/task_in_pack.h"

#include <cstdint>

#include "common/wire/message.h"
#include "schema/run.capnp.h"
#include "schema/task.codec.h"

namespace warpsmith {

Result<std::optional<Task>> DecodeTaskInPack(std::string_view bytes, const TaskId& id) {
  constexpr uint16_t kKind = 25;  // This is the `Record.message` of TaskPackContent.
  std::optional<Task> found;
  const auto search = [&](kj::ArrayPtr<const capnp::word> words) {
    capnp::FlatArrayMessageReader reader(words);
    Budget budget(words.size() * sizeof(capnp::word));
    for (const auto task : reader.getRoot<wire::TaskPackContent>().getSuite().getTasks()) {
      const auto name = task.getId();
      if (std::string_view(name.cStr(), name.size()) == id.value())
        return Read(task, found.emplace(), budget);
    }
  };
  RETURN_IF_ERROR(DecodeFrame(kKind, "TaskPackContent", bytes, search));
  return found;
}

}  // namespace warpsmith
