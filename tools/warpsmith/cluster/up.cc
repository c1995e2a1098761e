// warpsmith up: everything on one machine: a private Redis on a Unix socket, coordinator, workers,
// learner and the gateway for HTTP, kept alive until Ctrl-C.
#include "tools/warpsmith/cluster/up.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <memory>
#include <mutex>
#include <set>

#include "common/base/descriptors.h"
#include "common/base/unique_fd.h"
#include "common/client/up_marker.h"
#include "common/runtime/device_lock.h"
#include "common/runtime/files.h"
#include "common/runtime/signals.h"
#include "common/serving/agent_list.h"
#include "common/serving/http_call.h"
#include "common/serving/model_list.h"
#include "evaluator/shell/process_evaluator.h"
#include "tools/warpsmith/cluster/embedded_server.h"
#include "tools/warpsmith/cluster/kept.h"
#include "tools/warpsmith/cluster/socket_folder.h"
#include "tools/warpsmith/commands.h"
#include "tools/warpsmith/process/programs.h"
#include "tools/warpsmith/process/waiting.h"
#include "tools/warpsmith/tasks/overlong_prompts.h"
#include "tools/warpsmith/tasks/shipped_files.h"

namespace warpsmith {
namespace {

namespace fs = std::filesystem;

constexpr Duration kCoordinatorStart = std::chrono::seconds(60);
constexpr Duration kGpuStart = std::chrono::minutes(3);
constexpr Duration kGatewayStart = std::chrono::seconds(20);
// A server's first start downloads the model.
constexpr Duration kModelServerStart = std::chrono::hours(1);
constexpr std::chrono::seconds kDrain{5};  // a worker may finish what it evaluates at the end
constexpr Duration kPeerGrace = kDrain + std::chrono::seconds(10);
constexpr size_t kMaxSocketPath = 100;  // of 107 bytes in sockaddr_un
constexpr const char* kCurrent = "runs/current";
constexpr const char* kFoundByAddress = "WARPSMITH_COORDINATOR or --coordinator";
constexpr const char* kMetrics = "WARPSMITH_METRICS";

// Creates the folder if necessary, and closes it to other users.
Status MakeOwnerOnlyDirectory(const fs::path& folder) {
  RETURN_IF_ERROR(MakeDirectories(folder));
  constexpr fs::perms kOtherUsers = fs::perms::group_all | fs::perms::others_all;
  std::error_code error;
  if ((fs::status(folder, error).permissions() & kOtherUsers) != fs::perms::none)
    fs::permissions(folder, kOtherUsers, fs::perm_options::remove, error);
  if (!error) return {};
  return Fail(ErrorCode::kInvalidInput,
              fmt::format("cannot close {} to other users: {}; choose a --directory that you own",
                          folder.string(), error.message()));
}

class House {
 public:
  // Without a job, the cluster runs until Ctrl-C.
  House(const UpOptions& options, fs::path directory, const ClusterJob* job)
      : options_(options), directory_(std::move(directory)), job_(job) {}

  Result<int> Run() {
    std::error_code ignored;
    RETURN_IF_ERROR(MakeClusterFolder(directory_, "logs"));
    ASSIGN_OR_RETURN(const UniqueFd lock, LockDirectory(directory_, "`warpsmith up`"));
    RETURN_IF_ERROR(FindPrograms());
    RETURN_IF_ERROR(PlaceRedisSocket());
    RETURN_IF_ERROR(FindModels());
    for (const std::string& name : StateFolders())
      RETURN_IF_ERROR(MakeOwnerOnlyDirectory(directory_ / name));
    fs::remove(directory_ / "address", ignored);
    fs::remove(directory_ / "coordinator" / "address", ignored);
    fs::remove(directory_ / "gateway" / "address", ignored);
    (void)MarkUpRunning(directory_);  // The marker only improves other commands' messages.
    found_by_ = options_.no_link ? kFoundByAddress : PointCurrentHere();

    redis_ = KeepServer("redis", RedisOptions(), redis_socket_);
    coordinator_ = Keep("coordinator", [this] { return CoordinatorOptions(); });
    Status status = AwaitAddress();
    if (status && job_ != nullptr && !Stopping()) status = StartServersOfJob();
    if (status && !Stopping()) status = StartPeers();
    if (status && job_ != nullptr && !Stopping()) status = StartCommandOfJob();
    while (status && !Stopping() && (!command_ || command_->running())) {
      WaitForStop(signals_, std::chrono::milliseconds(500));
      status = socket_directory_.Restore().and_then([this] { return model_sockets_.Restore(); });
      StartPullersOfNewReplicas();
    }
    const std::optional<ExitReport> exit = command_ ? command_->Wait(Duration{}) : std::nullopt;
    command_.reset();
    if (signals_.requested())
      Notice(fmt::format("stopping; workers have {} s to finish their evaluations{}",
                         kDrain.count(),
                         job_ != nullptr ? ", and the same command resumes the run" : ""));
    UnmarkUpRunning(directory_);
    fs::remove(directory_ / "address", ignored);
    fs::remove(directory_ / "gateway" / "address", ignored);
    StopAll();
    if (!status) return tl::unexpected(status.error());
    if (const auto failure = Failure()) return tl::unexpected(*failure);
    if (!exit || signals_.requested()) return 0;
    if (exit->signal == 0) return exit->status;
    return Fail(ErrorCode::kInternal,
                fmt::format("signal {} ended the process that follows the run; the same command "
                            "resumes it",
                            exit->signal));
  }

 private:
  bool Stopping() const { return signals_.requested() || hopeless_; }

  Status StartServersOfJob() {
    ASSIGN_OR_RETURN(const bool needed, job_->needs_servers(address_));
    if (!needed) return {};
    ASSIGN_OR_RETURN(lifeline_, MakePipe());
    for (const SupervisedServer& server : job_->servers) {
      SubprocessOptions command = EndingWithLifeline(server.command, lifeline_.first.get());
      command.stdout_path = command.stderr_path = directory_ / "logs" / (server.name + ".log");
      KeptOptions kept = OptionsToKeep(server.name, [command] { return command; });
      kept.was_ready = [this, index = model_servers_.size()] { return index < ready_servers_; };
      model_servers_.push_back(std::make_unique<Kept>(std::move(kept)));
    }
    Notice(fmt::format("waiting for {} model server{}; logs in {}", job_->servers.size(),
                       job_->servers.size() == 1 ? "" : "s", (directory_ / "logs").string()));
    const auto deadline = std::chrono::steady_clock::now() + kModelServerStart;
    while (ready_servers_ < job_->servers.size() && !Stopping()) {
      const SupervisedServer& server = job_->servers[ready_servers_];
      if (const auto reply = CallHttp(server.endpoint, "/health", "", std::chrono::seconds(5));
          reply && reply->status == 200)
        ++ready_servers_;
      else if (std::chrono::steady_clock::now() > deadline)
        return Fail(ErrorCode::kTimeout,
                    fmt::format("{} was not ready within an hour; {}", server.name,
                                EndOfLog(directory_ / "logs" / (server.name + ".log"), 0)));
      else
        WaitForStop(signals_, std::chrono::milliseconds(200));
    }
    return {};
  }

  Status StartCommandOfJob() {
    SubprocessOptions command{.argv = job_->command};
    command.argv.push_back("--coordinator=" + address_);
    ASSIGN_OR_RETURN(command_, Subprocess::Start(command));
    return {};
  }

  Status FindPrograms() {
    ASSIGN_OR_RETURN(redis_program_, SystemProgram("redis-server"));
    ASSIGN_OR_RETURN(coordinator_program_, OwnProgram("warpsmith-coordinator"));
    ASSIGN_OR_RETURN(worker_program_, OwnProgram("warpsmith-worker"));
    ASSIGN_OR_RETURN(gateway_program_, OwnProgram("warpsmith-gateway"));
    if (auto learner = OwnProgram("warpsmith-learner"))
      learner_program_ = std::move(*learner);
    else
      Notice("no learner: this build is without libtorch, so runs that learn will wait");
    return {};
  }

  // Beside everything else, unless the path is longer than a socket's may be.
  Status PlaceRedisSocket() {
    redis_socket_ = directory_ / "redis.sock";
    if (redis_socket_.string().size() > kMaxSocketPath) {
      ASSIGN_OR_RETURN(socket_directory_, SocketFolder::Make("warpsmith-redis"));
      redis_socket_ = socket_directory_.path() / "redis.sock";
    }
    return {};
  }

  // Returns the folders in which the programs keep kernels, conversations and weights.
  std::vector<std::string> StateFolders() const {
    std::vector<std::string> names = {"coordinator", "gateway", "learner", "redis"};
    for (int i = 0; i < options_.workers; ++i) names.push_back(WorkerName(i));
    if (options_.workers > 1) names.emplace_back("compiled");
    for (const auto& [name, model] : models_)
      for (size_t index = 0; index < model.replicas.size(); ++index)
        if (StartsPuller(model, index)) names.push_back("puller-" + ReplicaName(model, index));
    return names;
  }

  static std::string ReplicaName(const ModelServer& model, size_t index) {
    std::string name = model.name + (index > 0 ? fmt::format(".{}", index) : "");
    std::ranges::replace(name, '/', '-');
    return name;
  }

  static bool StartsPuller(const ModelServer& model, size_t index) {
    return !model.replicas[index].puller.socket.empty();
  }

  // Workers and the learner inherit these variables. No other thread runs yet.
  Status FindModels() {
    if (options_.models.empty()) return WriteFileAtomically(directory_ / kModelListPathFile, "");
    ASSIGN_OR_RETURN(puller_program_, OwnProgram("warpsmith-puller"));
    ASSIGN_OR_RETURN(model_sockets_, SocketFolder::Make("warpsmith-models"));
    const std::string list = OwnOrShippedFile(options_.models);
    RETURN_IF_ERROR(
        WriteFileAtomically(directory_ / kModelListPathFile, fs::absolute(list).string()));
    ::setenv("WARPSMITH_MODELS", list.c_str(), 1);
    ::setenv(kModelSocketsVariable, model_sockets_.path().c_str(), 1);
    ::setenv(kDeviceLocksVariable, model_sockets_.path().c_str(), 0);
    const auto models = LoadModels(list, {.samples = false});
    if (!models) Notice("runs with language models will not work: " + models.error().message);
    models_ = models.value_or(ModelList());
    if (const auto agents = LoadAgents(list); models && !agents)
      Notice("runs with agents will not work: " + agents.error().message);
    return {};
  }

  void StartModelServers() {
    for (const auto& [name, model] : models_)
      for (size_t index = 0; index < model.replicas.size(); ++index) StartReplica(model, index);
  }

  // Starts the embedded server and the puller, unless the list names external ones.
  void StartReplica(const ModelServer& model, size_t index) {
    const Replica& replica = model.replicas[index];
    const std::string name = ReplicaName(model, index);
    if (model.embedded) {
      SubprocessOptions options = EmbeddedServerCommand(model, replica);
      options.stdout_path = options.stderr_path = directory_ / "logs" / ("model-" + name + ".log");
      model_servers_.push_back(KeepServer("model-" + name, options, replica.server.socket));
    }
    if (StartsPuller(model, index)) StartPuller(model, index, "puller-" + name);
  }

  // The list may have changed when a puller restarts, so it gets a `url` instead of an index.
  void StartPuller(const ModelServer& model, size_t index, const std::string& name) {
    const Replica& replica = model.replicas[index];
    const std::string relay =
        model.replicas.size() > 1 ? "ipc://" + replica.puller.socket + ".relay" : "";
    const SubprocessOptions options = WithLog(
        name, {puller_program_, "--model", model.name, model.embedded ? "--replica" : "--server",
               model.embedded ? std::to_string(index) : replica.server.url, "--listen",
               replica.puller.socket, "--directory", directory_ / name, "--keys", KeyOf("worker"),
               "--relay", relay});
    model_servers_.push_back(KeepServer(name, options, replica.puller.socket));
    puller_sockets_[model.name].insert(replica.puller.socket);
  }

  // A removed replica's puller stays, because the replica may still have requests.
  void StartPullersOfNewReplicas() {
    if (puller_sockets_.empty()) return;
    const auto edited = LoadModels(OwnOrShippedFile(options_.models), {.samples = false});
    for (const auto& [name, model] : edited.value_or(ModelList())) {
      const auto started = puller_sockets_.find(name);
      if (started == puller_sockets_.end() || model.embedded) continue;
      for (size_t index = 0; index < model.replicas.size(); ++index) {
        if (!StartsPuller(model, index) ||
            started->second.contains(model.replicas[index].puller.socket))
          continue;
        const std::string folder = "puller-" + ReplicaName(model, started->second.size());
        if (MakeOwnerOnlyDirectory(directory_ / folder)) StartPuller(model, index, folder);
      }
    }
  }

  // `settings`: a process reads DIRECTORY/<settings>.toml where the user put one.
  SubprocessOptions WithLog(const std::string& name, std::vector<std::string> argv,
                            const std::string& settings = "") const {
    SubprocessOptions options;
    options.argv = std::move(argv);
    const auto file = directory_ / (settings + ".toml");
    if (!settings.empty() && fs::exists(file)) {
      options.argv.push_back("--config");
      options.argv.push_back(file.string());
    }
    options.stdout_path = options.stderr_path = (directory_ / "logs" / (name + ".log")).string();
    return options;
  }

  // Nothing is saved: Redis is transport, and the coordinator publishes again what it lost.
  // With a quarter of the machine's memory it is full, and runs wait for their learner.
  SubprocessOptions RedisOptions() const {
    const int64_t most = ::sysconf(_SC_PHYS_PAGES) / 4 * ::sysconf(_SC_PAGESIZE);
    return WithLog("redis",
                   {redis_program_, "--port", "0", "--unixsocket", redis_socket_.string(),
                    "--unixsocketperm", "700", "--save", "", "--appendonly", "no", "--maxmemory",
                    std::to_string(most), "--maxmemory-policy", "noeviction", "--daemonize", "no",
                    "--dir", (directory_ / "redis").string()});
  }

  // What one of them proves to the others who it is with; said also where it is nothing, for
  // whoever starts them may have a key of his own in his environment.
  std::string KeyOf(const std::string& role) const {
    return options_.keys.empty() ? "" : (fs::path(options_.keys) / (role + ".key")).string();
  }

  // A coordinator that starts again takes the address that everybody knows already.
  SubprocessOptions CoordinatorOptions() const {
    const std::scoped_lock lock(mutex_);
    return WithLog("coordinator",
                   {coordinator_program_, "--listen", address_.empty() ? options_.listen : address_,
                    "--directory", (directory_ / "coordinator").string(), "--redis",
                    "unix:" + redis_socket_.string(), "--keys", KeyOf("coordinator"),
                    "--up-starts-workers", options_.workers > 0 ? "true" : "false",
                    "--up-starts-learner", learner_program_.empty() ? "false" : "true"},
                   "coordinator");
  }

  static std::string WorkerName(int index) { return fmt::format("worker-{}", index); }

  fs::path DevicesReadyFile(int worker) const {
    return directory_ / WorkerName(worker) / "log" / kDevicesReadyFile;
  }

  SubprocessOptions WorkerOptions(int index) const {
    const std::string name = WorkerName(index);
    auto options = WithLog(name,
                           {worker_program_, "--coordinator", address_, "--device", options_.device,
                            "--directory", (directory_ / name).string(), "--drain-grace-s",
                            std::to_string(kDrain.count()), "--keys", KeyOf("worker")},
                           "worker");
    std::vector<int> gpus = AssignedGpus(models_);
    if (job_ != nullptr) gpus = job_->reserved_gpus;
    if (!gpus.empty())
      options.argv.insert(options.argv.end(),
                          {"--reserved-gpus", fmt::format("{}", fmt::join(gpus, ","))});
    // A worker exits if there are fewer GPUs than workers, which ends the cluster with its message.
    if (options_.workers > 1)
      options.argv.insert(options.argv.end(),
                          {"--node-share", fmt::format("{}/{}", index + 1, options_.workers)});
    // With one cache, the node prepares each task once.
    if (options_.workers > 1 && !fs::exists(directory_ / "worker.toml"))
      options.argv.insert(options.argv.end(),
                          {"--cache-directory", (directory_ / "compiled").string()});
    // Builds are not sandboxed, so a cluster that others use leaves this to its worker.toml.
    if (options_.keys.empty() && !fs::exists(directory_ / "worker.toml"))
      options.argv.insert(options.argv.end(), {"--baseline-builders", "1"});
    if (options_.allow_direct) options.argv.insert(options.argv.end(), {"--allow-direct", "true"});
    if (options_.capacity > 0) {
      options.argv.push_back("--capacity");
      options.argv.push_back(std::to_string(options_.capacity));
    }
    return options;
  }

  SubprocessOptions LearnerOptions() const {
    return WithLog("learner",
                   {learner_program_, "--coordinator", address_, "--directory",
                    (directory_ / "learner").string(), "--keys", KeyOf("learner")},
                   "learner");
  }

  // It has a port of its own, and keeps it when it is started again.
  SubprocessOptions GatewayOptions() const {
    const auto known = ReadAddress("gateway");
    const std::string listen = known.empty() ? "127.0.0.1:0" : known.substr(known.rfind('/') + 1);
    std::vector<std::string> argv{gateway_program_,
                                  "--coordinator",
                                  address_,
                                  "--listen",
                                  listen,
                                  "--directory",
                                  (directory_ / "gateway").string(),
                                  "--keys",
                                  KeyOf(GatewayKeyName())};
    // Without keys it is for the user's own gateway.toml to name a file of tokens.
    if (!options_.keys.empty()) argv.insert(argv.end(), {"--tokens", Tokens().string()});
    return WithLog("gateway", std::move(argv), "gateway");
  }

  // In a key folder that release 0.7 or an earlier one created, client.key is the unbound key.
  std::string GatewayKeyName() const {
    return fs::exists(KeyOf("all-tenants")) ? "all-tenants" : "client";
  }

  // A cluster with keys is not open to everybody on this machine: HTTP needs tokens then.
  fs::path Tokens() const { return fs::path(options_.keys) / "tokens"; }
  bool ServesHttp() const { return options_.keys.empty() || fs::exists(Tokens()); }

  // What a program wrote into its folder; empty: nothing yet.
  std::string ReadAddress(const std::string& program) const {
    const auto text = ReadFile(directory_ / program / "address", 4096);
    return text ? text->substr(0, text->find_first_of(" \r\n")) : "";
  }

  KeptOptions OptionsToKeep(const std::string& name, std::function<SubprocessOptions()> start) {
    return {.name = name,
            .start = std::move(start),
            .notice = [this](const std::string& line) { Notice(line); },
            .hopeless = [this, name](int status,
                                     const std::string& why) { GiveUp(name, status, why); }};
  }

  std::unique_ptr<Kept> Keep(const std::string& name, std::function<SubprocessOptions()> start,
                             Duration grace = std::chrono::seconds(5), bool may_leave = false,
                             const fs::path& socket = {}) {
    KeptOptions options = OptionsToKeep(name, std::move(start));
    options.grace = grace;
    options.may_leave = may_leave;
    options.socket = socket;
    return std::make_unique<Kept>(std::move(options));
  }

  std::unique_ptr<Kept> KeepServer(const std::string& name, const SubprocessOptions& options,
                                   const fs::path& socket) {
    return Keep(
        name, [options] { return options; }, KeptOptions().grace, false, socket);
  }

  Status AwaitAddress() {
    const auto deadline = std::chrono::steady_clock::now() + kCoordinatorStart;
    while (!signals_.requested() && !hopeless_) {
      if (const std::string address = ReadAddress("coordinator"); !address.empty()) {
        const std::scoped_lock lock(mutex_);
        address_ = address;
        return {};
      }
      if (std::chrono::steady_clock::now() > deadline)
        return Fail(ErrorCode::kTimeout,
                    fmt::format("the coordinator did not start within 60 s: see {}",
                                (directory_ / "logs").string()));
      WaitForStop(signals_, std::chrono::milliseconds(50));
    }
    return {};
  }

  Status StartPeers() {
    StartModelServers();
    for (int i = 0; i < options_.workers; ++i) {
      std::error_code ignored;
      fs::remove(DevicesReadyFile(i), ignored);
      peers_.push_back(Keep(
          WorkerName(i), [this, i] { return WorkerOptions(i); }, kPeerGrace, true));
    }
    if (!learner_program_.empty())
      peers_.push_back(Keep(
          "learner", [this] { return LearnerOptions(); }, kPeerGrace));
    if (ServesHttp())
      peers_.push_back(Keep("gateway", [this] { return GatewayOptions(); }));
    else
      Notice("no HTTP: a cluster with keys needs " + Tokens().string() +
             " for that, with lines like `submitter NAME SECRET`");
    const std::string http = AwaitGateway();
    AwaitGpus();
    if (hopeless_) return {};
    // Last: whoever waits for this file may use everything else.
    RETURN_IF_ERROR(WriteFileAtomically(directory_ / "address", address_ + "\n"));
    (void)WriteStdout(fmt::format(  // lost, the servers go on
        "warpsmith is up at {} (device {}, {} worker{}); logs in {}\n"
        "{}"
        "Ctrl-C ends it; other commands find it by {}{}\n",
        address_, options_.device, options_.workers, options_.workers == 1 ? "" : "s",
        (directory_ / "logs").string(),
        http.empty() ? "" : fmt::format("Web page and HTTP API: {}\n", http), found_by_,
        options_.keys.empty() ? "" : ", and need WARPSMITH_KEYS=" + KeyOf("client")));
    return {};
  }

  // Waits until every worker has started its GPUs, or one has failed.
  void AwaitGpus() const {
    if (options_.workers == 0 ||
        !(options_.device == "cuda" || (options_.device == "auto" && HasGpus())))
      return;
    const auto deadline = std::chrono::steady_clock::now() + kGpuStart;
    std::error_code ignored;
    for (int worker = 0; worker < options_.workers; ++worker)
      while (!fs::exists(DevicesReadyFile(worker), ignored) && !signals_.requested() &&
             !hopeless_ && std::chrono::steady_clock::now() < deadline)
        WaitForStop(signals_, std::chrono::milliseconds(50));
  }

  // Its address, where it serves: everything else works without it.
  std::string AwaitGateway() const {
    const auto deadline = std::chrono::steady_clock::now() + kGatewayStart;
    while (ServesHttp() && !signals_.requested() && !hopeless_ &&
           std::chrono::steady_clock::now() < deadline) {
      if (std::string address = ReadAddress("gateway"); !address.empty()) return address;
      WaitForStop(signals_, std::chrono::milliseconds(50));
    }
    return "";
  }

  // runs/current -> this directory, for commands started from the same folder. A convenience: where
  // it cannot be made, or another `up` that lives has it, --coordinator still works. Returns by
  // what others find this one.
  std::string PointCurrentHere() {
    const std::string anyhow = kFoundByAddress;
    const std::string by_link = fmt::format("WARPSMITH_COORDINATOR or {}/address", kCurrent);
    std::error_code error;
    const fs::path link(kCurrent);
    if (fs::weakly_canonical(link, error) == fs::weakly_canonical(directory_, error))
      return by_link;
    if (fs::exists(fs::symlink_status(link, error)) && !fs::is_symlink(link, error)) return anyhow;
    const fs::path other = fs::weakly_canonical(link, error);
    if ((fs::exists(other / "address") || UpIsRunning(other)) &&
        !LockDirectory(other, "`warpsmith up`"))
      return fmt::format("{}, because {} points to {}", anyhow, kCurrent, other.string());
    fs::create_directories(link.parent_path(), error);
    const fs::path fresh = link.string() + ".new";
    fs::remove(fresh, error);
    fs::create_directory_symlink(directory_, fresh, error);
    if (!error) fs::rename(fresh, link, error);
    if (error) Notice(fmt::format("{} could not be made: {}", kCurrent, error.message()));
    return error ? anyhow : by_link;
  }

  void StopAll() {
    for (auto& peer : peers_) peer->BeginStop();
    for (auto& peer : peers_) peer->Stop();
    for (auto& server : model_servers_) server->BeginStop();
    for (auto& server : model_servers_) server->Stop();
    if (coordinator_) coordinator_->Stop();
    if (redis_) redis_->Stop();
  }

  void Notice(const std::string& line) const {
    const std::scoped_lock lock(mutex_);
    fmt::print(stderr, "warpsmith {}: {}\n", job_ != nullptr ? "train" : "up", line);
  }

  void GiveUp(const std::string& name, int status, const std::string& why) {
    const std::string end = EndOfLog(directory_ / "logs" / (name + ".log"), status);
    const std::scoped_lock lock(mutex_);
    if (!failure_)
      failure_ = Error{status == ExitStatus(ErrorCode::kMissing)     ? ErrorCode::kMissing
                       : status == ExitStatus(ErrorCode::kExhausted) ? ErrorCode::kExhausted
                       : status == ExitStatus(ErrorCode::kCorrupt)   ? ErrorCode::kCorrupt
                                                                     : ErrorCode::kInvalidInput,
                       fmt::format("{}; {}", why, end)};
    hopeless_ = true;
  }

  std::optional<Error> Failure() const {
    const std::scoped_lock lock(mutex_);
    return failure_;
  }

  const UpOptions& options_;
  const fs::path directory_;
  const ClusterJob* const job_;
  StopSignals signals_;
  std::string redis_program_, coordinator_program_, worker_program_, learner_program_;
  std::string gateway_program_, puller_program_;
  std::string found_by_;  // Describes how other commands find this cluster.
  SocketFolder socket_directory_, model_sockets_;
  ModelList models_;
  std::map<std::string, std::set<std::string>> puller_sockets_;  // The key is the model's name.
  fs::path redis_socket_;
  mutable std::mutex mutex_;  // of address_, failure_ and notices
  std::string address_;
  std::optional<Error> failure_;
  std::atomic<bool> hopeless_ = false;
  std::atomic<size_t> ready_servers_ = 0;  // So many of the job's first servers have been ready.
  std::pair<UniqueFd, UniqueFd> lifeline_;
  std::optional<Subprocess> command_;
  std::unique_ptr<Kept> redis_, coordinator_;
  std::vector<std::unique_ptr<Kept>> model_servers_, peers_;
};

Result<int> RunLocalCluster(const UpOptions& options, const ClusterJob* job) {
  std::error_code error;
  const auto directory = fs::absolute(options.directory, error);
  if (error) return Fail(ErrorCode::kInvalidInput, options.directory + ": " + error.message());
  if (const char* metrics = std::getenv(kMetrics); metrics != nullptr && *metrics != '\0') {
    fmt::print(stderr,
               "warpsmith up: {} is not used, because each process needs its own port: write "
               "`metrics = \"HOST:PORT\"` into {}/coordinator.toml, worker.toml or learner.toml\n",
               kMetrics, directory.string());
  }
  ::unsetenv(kMetrics);
  return House(options, directory, job).Run();
}

}  // namespace

Status MakeClusterFolder(const fs::path& directory, const std::string& name) {
  // An existing directory keeps its mode, because it may have other uses.
  if (std::error_code ignored; !fs::exists(directory, ignored))
    RETURN_IF_ERROR(MakeOwnerOnlyDirectory(directory));
  return MakeOwnerOnlyDirectory(directory / name);
}

Result<int> RunUp(const UpOptions& options) { return RunLocalCluster(options, nullptr); }

Result<int> RunClusterForJob(const UpOptions& options, const ClusterJob& job) {
  return RunLocalCluster(options, &job);
}

}  // namespace warpsmith
