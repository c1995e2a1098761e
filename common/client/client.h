// A client of the coordinator: one request, one answer, repeated until it comes. That is harmless:
// a submission carries a key, and the coordinator knows other changes by their number.
// Thread-compatible.
#pragma once

#include <memory>
#include <string>

#include "common/base/clock.h"
#include "common/base/result.h"
#include "common/client/gateway_connection.h"
#include "common/net/transport.h"
#include "schema/client.h"

namespace warpsmith {

class Client {
 public:
  // `address` as on the command line; empty: see CoordinatorAddress. An HTTP(S) address names a
  // gateway, which gets the token in WARPSMITH_TOKEN.
  // kNotFound where none of them says anything; kUnavailable while `warpsmith up` is starting.
  static Result<Client> Connect(const std::string& address);
  // `nobody`: how long the first connection may take.
  Client(std::unique_ptr<Transport> transport, std::string address,
         Duration nobody = std::chrono::seconds(4))
      : transport_(std::move(transport)), address_(std::move(address)), nobody_(nobody) {}

  // The answer. A RequestFailed becomes its error; kUnavailable: none came in time, or
  // nobody ever listened there.
  Result<ClientReply> Call(const ClientRequest& request, Duration timeout);

  // The same, where the answer must be a Reply.
  template <typename Reply>
  Result<Reply> Ask(const ClientRequest& request, Duration timeout = std::chrono::seconds(10)) {
    ASSIGN_OR_RETURN(ClientReply reply, Call(request, timeout));
    if (auto* wanted = std::get_if<Reply>(&reply)) return std::move(*wanted);
    return Fail(ErrorCode::kCorrupt, address_ +
                                         " sent an unexpected reply; check that this program and "
                                         "the coordinator are the same release");
  }

  const std::string& address() const { return address_; }
  bool through_gateway() const { return gateway_ != nullptr; }
  // Returns whether this client's cluster key is bound to a tenant.
  bool has_bound_key() const { return has_bound_key_; }

 private:
  std::unique_ptr<GatewayConnection> gateway_;  // If it is set, there is no transport.
  std::unique_ptr<Transport> transport_;
  std::string address_;
  Duration nobody_;
  uint64_t next_id_ = 1;
  bool has_bound_key_ = false;
  bool connected_ = false;  // something was sent once
};

// Returns the first of these: the flag, WARPSMITH_COORDINATOR, WARPSMITH_URL unless `warpsmith up`
// is running in the working directory, and that command's address file.
Result<std::string> CoordinatorAddress(const std::string& flag);

// A connection to it, with the key in that file (of a client or an operator); empty: without one.
Result<std::unique_ptr<Transport>> DialCoordinator(const std::string& address,
                                                   const std::string& key_file);

// What the coordinator said in place of an answer.
Error ErrorOf(const RequestFailed& failed);

// The newest run, or the one named. kNotFound where there is none.
Result<RunId> ChosenRun(Client& client, std::optional<uint64_t> named);

// A key that no other submission has.
std::string SubmissionKey(const std::string& word);

}  // namespace warpsmith
