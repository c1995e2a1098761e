#include "tools/warpsmith/evaluation/record.h"

#include "common/base/parse.h"
#include "common/client/client.h"
#include "common/runtime/files.h"
#include "common/wire/from_json.h"
#include "common/wire/json_reader.h"

namespace warpsmith {

Result<JudgedCandidate> ReadEvaluation(const std::string& text) {
  Result<Json> parsed = ReadJson(text);
  if (!parsed || !parsed->contains("outcome"))
    return Fail(ErrorCode::kInvalidInput,
                "not the record of one evaluation: `warpsmith eval --json` writes a line for each" +
                    (parsed ? "" : ". This text " + parsed.error().message));
  Json& json = *parsed;
  if (json["outcome"].is_string()) {  // Releases up to 0.7 could save a record in this form.
    if (!json.contains("outcome_details"))
      return Fail(ErrorCode::kInvalidInput,
                  "the record has no outcome details, because release 0.1 did not write them. "
                  "Evaluate the kernel again with `warpsmith eval --json`.");
    json["outcome"] = json["outcome_details"];
  }
  JudgedCandidate judged;
  RETURN_IF_ERROR(FromJson(json, judged.evaluation));
  const auto with = json.find("judged");
  if (with == json.end() || !with->is_object()) return judged;  // the evaluation alone
  RETURN_IF_ERROR(PartFromJson(with->value("candidate", Json()), "candidate", judged.candidate));
  RETURN_IF_ERROR(PartFromJson(with->value("task", Json()), "task", judged.task));
  return judged;
}

Result<JudgedCandidate> FindEvaluation(const RecordName& name) {
  const auto run = ParseWhole<uint64_t>(name.record);
  if (!run) {
    ASSIGN_OR_RETURN(const std::string text, ReadFile(name.record));
    auto judged = ReadEvaluation(text);
    if (!judged) return Fail(judged.error().code, name.record + ": " + judged.error().message);
    return judged;
  }
  ASSIGN_OR_RETURN(auto client, Client::Connect(name.coordinator));
  return client.Ask<JudgedCandidate>(GetEvaluation{RunId(*run), name.evaluation.value_or(0)},
                                     std::chrono::seconds(30));
}

}  // namespace warpsmith
