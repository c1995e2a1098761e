// The model client's record of a question and its current try, and the open transfers.
#pragma once

#include <curl/curl.h>

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/serving/http_call.h"
#include "policy/llm/model_client.h"
#include "policy/llm/side_calls.h"

namespace warpsmith {

struct ModelClient::Question {
  const ModelServer* server = nullptr;
  RoutedRequest route;
  bool is_probe = false;  // It copies another question, and its reply is discarded.
  bool waits_if_down = true;
  ReplicaCall call;
  Duration timeout{};
  Done done;
  std::optional<Tries> tries;
  TimePoint not_before{};
  bool dropped = false;  // by Drop, while it is on its way
  // The call waits until the server's tokenizer has decided about these words, the last one first.
  std::vector<std::string> doubtful_words;
  std::string tokenize_request;  // It is set while the tries are for the last of them.

  // Of the try that is on its way; the client's thread alone touches them.
  std::optional<HttpTransfer> transfer;
  const Replica* replica = nullptr;
  size_t replica_index = 0;
  std::optional<ResponseReader> response;
  TimePoint began{}, deadline{};
  std::optional<TimePoint> leaves_by;  // The server has been asked to abort the try.
  TimePoint* servers_last_output = nullptr;
  // These span all tries.
  std::vector<SetAsideItems> failed_tries;
  TimePoint progress_reported{};
  bool has_streamed = false;

  // Returns `route`, with what has changed since the last call.
  const RoutedRequest& Route();
  // A lookup samples nothing, so it takes no slot of a replica.
  [[nodiscard]] bool is_lookup() const {
    return call.lists_models || !call.lookup_path.empty() || !tokenize_request.empty();
  }
  // Sets `tokenize_request` for the next unknown word. After the last one, it finishes the body.
  void PrepareNextTry();
  [[nodiscard]] std::string Url() const;
  // The embedded server must load its model to report the context, which may take minutes.
  [[nodiscard]] bool loads_model() const {
    return call.lists_models && server->training.server == "embedded";
  }
  // Tells the router that the try has ended, with a reply or without one.
  void EndTry(ReplicaRouter& router, const ModelReply* reply) const;
  // Returns false to end the transfer.
  [[nodiscard]] bool Receive(std::string_view bytes);
  void PassOn(std::string events);
  void ReportProgress();
  // Returns how the try has ended, and bills it.
  TryResult ReadResponse(ResponseReader::TransferEnd how, const std::string& why);
};

struct ModelClient::Loop {
  CURLM* multi = curl_multi_init();
  std::map<CURL*, std::shared_ptr<Question>> open;
  std::optional<SideCalls> side_calls{multi};
  TimePoint next_review{};
  std::map<const ModelServer*, TimePoint> last_output;  // It is TimePoint() before the first.

  ~Loop() {
    for (auto& [easy, question] : open) curl_multi_remove_handle(multi, easy);
    open.clear();
    side_calls.reset();
    curl_multi_cleanup(multi);
  }
  // The questions of a run mostly have the same words, so one lookup at a time serves them all.
  [[nodiscard]] bool IsLookingUpWord(const SpecialTokens* tokens) const {
    return std::ranges::any_of(open, [&](const auto& transfer) {
      return transfer.second->call.special_tokens.get() == tokens;
    });
  }
  void Begin(const std::shared_ptr<Question>& question, const ReplicaRoster& roster,
             size_t replica_index);
  void End(CURL* easy) {
    const auto found = open.find(easy);
    curl_multi_remove_handle(multi, easy);
    found->second->transfer.reset();
    found->second->response.reset();
    open.erase(found);
  }
};

}  // namespace warpsmith
