#include "common/serving/model_list.h"

#include <gmock/gmock.h>

#include <cstdlib>

#include "common/runtime/files.h"
#include "common/serving/http_call.h"

namespace warpsmith {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

class ModelListTest : public ::testing::Test {
 protected:
  Result<ModelList> Load(const std::string& text) {
    EXPECT_TRUE(WriteFileAtomically(folder_.path() / "models.toml", text));
    return LoadModels(folder_.path() / "models.toml");
  }
  std::string Problems(const std::string& text) {
    const auto models = Load(text);
    return models ? "" : models.error().message;
  }
  TempDirectory folder_ = std::move(*TempDirectory::Make("models"));
};

TEST_F(ModelListTest, AllProblemsAtOnce) {
  const std::string problems = Problems(
      "loose = 1\n[a]\nurl = \"file:///etc/passwd\"\ndialect = \"gopher\"\ncolour = 1\n"
      "[b]\nurl = \"http://x\"\ntimeout_s = \"long\"\nkey_env = \"WARPSMITH_NO_SUCH_KEY\"\n");
  for (const char* said :
       {"`loose`", "[a] url", "'gopher'", "`colour`", "[b] timeout_s", "WARPSMITH_NO_SUCH_KEY"})
    EXPECT_THAT(problems, HasSubstr(said));
  EXPECT_THAT(Problems("[a\n"), HasSubstr("models.toml:"));
}

TEST_F(ModelListTest, DiscoversTheAddressesOfOneHost) {
  const auto models = Load("[a]\nurl = 'http://localhost:8000/v1'\ndiscover = true\n");
  ASSERT_TRUE(models);
  ASSERT_EQ(models->at("a").replicas.size(), 1U);
  EXPECT_EQ(models->at("a").replicas[0].server.address, "127.0.0.1");
  EXPECT_THAT(Problems("[a]\nurl = ['http://localhost', 'http://localhost:1']\ndiscover = true\n"),
              HasSubstr("discover: write one `url`"));
}

TEST_F(ModelListTest, TheTimeoutFollowsTheTokenLimitUnlessItIsGiven) {
  const auto models = Load("[a]\nurl = \"http://x\"\n[b]\nurl = \"http://x\"\ntimeout_s = 7200\n");
  ASSERT_TRUE(models) << models.error().message;
  EXPECT_EQ(models->at("a").ReplyTimeout(8192), std::chrono::seconds(600));
  EXPECT_EQ(models->at("a").ReplyTimeout(128'000), std::chrono::seconds(8000));
  EXPECT_EQ(models->at("a").ReplyTimeout(INT64_MAX), std::chrono::hours(24));
  EXPECT_EQ(models->at("b").ReplyTimeout(128'000), std::chrono::seconds(7200));
  EXPECT_THAT(Problems("[a]\nurl = \"http://x\"\ntimeout_s = 86401\n"), HasSubstr("timeout_s"));
}

TEST_F(ModelListTest, AWeightUpdateWaitsForOneReplyAndOneLoad) {
  const auto models = Load("[a]\nurl = \"http://x\"\n[b]\nurl = \"http://x\"\ntimeout_s = 7200\n");
  ASSERT_TRUE(models) << models.error().message;
  EXPECT_EQ(WeightUpdateTimeout(models->at("a")), std::chrono::minutes(40));
  EXPECT_EQ(WeightUpdateTimeout(models->at("b")), std::chrono::minutes(150));
}

TEST_F(ModelListTest, KeysComeFromTheEnvironmentOrAFileAndHaveOneLine) {
  ::setenv("WARPSMITH_TEST_KEY", "sesame", 1);
  ASSERT_TRUE(WriteFileAtomically(folder_.path() / "key", "open\n"));
  const auto models = Load(
      "[a]\nurl = \"http://x/v1/\"\nkey_env = \"WARPSMITH_TEST_KEY\"\n[a.request]\ntop_k = 20\n"
      "[b]\nurl = \"https://y\"\nkey_file = \"key\"\ndialect = \"vllm\"\n");
  ASSERT_TRUE(models) << models.error().message;
  EXPECT_EQ(models->at("a").replicas[0].server.key, "sesame");
  EXPECT_EQ(models->at("a").replicas[0].server.url, "http://x/v1");
  EXPECT_THAT(models->at("a").extra, HasSubstr("\"top_k\""));
  EXPECT_EQ(models->at("b").replicas[0].admin.key, "open");
  ASSERT_TRUE(WriteFileAtomically(folder_.path() / "key", "open\r\nX-Admin: yes"));
  const std::string problem = Problems("[b]\nurl = \"https://y\"\nkey_file = \"key\"\n");
  EXPECT_THAT(problem, HasSubstr("more than one line"));
  EXPECT_THAT(problem, Not(HasSubstr("open")));
}

TEST_F(ModelListTest, CheckpointsAreForServersThatTakeThem) {
  const auto models = Load("[a]\nurl = \"http://x\"\ndialect = \"vllm\"\ncheckpoints = \"grpo\"\n");
  ASSERT_TRUE(models) << models.error().message;
  EXPECT_EQ(models->at("a").checkpoints, folder_.path() / "grpo");
  EXPECT_THAT(models->at("a").extra, HasSubstr("return_weight_versions"));
  EXPECT_THAT(Problems("[a]\nurl = \"http://x\"\ncheckpoints = \"grpo\"\n"),
              HasSubstr("dialect openai cannot load"));
}

TEST_F(ModelListTest, ARunNamesAModelThatIsThere) {
  const ModelList one = *Load("[a]\nurl = \"http://x\"\n");
  EXPECT_EQ((*FindModel(one, ""))->name, "a");
  EXPECT_THAT(FindModel(one, "http://evil").error().message, HasSubstr("write one of a"));
  const ModelList two = *Load("[a]\nurl = \"http://x\"\n[b]\nurl = \"http://y\"\n");
  EXPECT_THAT(FindModel(two, "").error().message, HasSubstr("a, b"));
  EXPECT_THAT(FindModel({}, "a").error().message, HasSubstr("docs/models.md"));
}

TEST_F(ModelListTest, AModelWithABaseAndNoUrlUsesTheEmbeddedServer) {
  const auto models = Load("[a]\nbase = './tiny'\n[b]\nbase = 'Owner/Model'\nranks = 2\n");
  ASSERT_TRUE(models) << models.error().message;
  EXPECT_TRUE(models->at("a").embedded);
  EXPECT_EQ(models->at("a").training.base, folder_.path() / "tiny");
  EXPECT_EQ(models->at("b").training.base, "Owner/Model");
  EXPECT_EQ(models->at("b").training.ranks, 2);
  EXPECT_TRUE(CheckTrainable(models->at("a")));
}

TEST_F(ModelListTest, AnExternalServerRunsTheModelBelowAnAdapter) {
  std::filesystem::create_directory(folder_.path() / "tuned");
  ASSERT_TRUE(WriteFileAtomically(folder_.path() / "tuned/adapter_config.json",
                                  R"({"base_model_name_or_path": "Owner/Model"})"));
  const auto models =
      Load("[a]\nbase = 'tuned'\n[b]\nbase = 'tuned'\ndialect = 'vllm'\nurl = 'http://x'\n");
  ASSERT_TRUE(models) << models.error().message;
  EXPECT_EQ(models->at("a").training.served_base, folder_.path() / "tuned");
  EXPECT_EQ(models->at("b").training.served_base, "Owner/Model");
}

TEST_F(ModelListTest, AnEmptyListOfTokensDiffersFromNone) {
  const auto models =
      Load("[a]\nbase = 'm'\n[b]\nbase = 'm'\ntrain_tokens = []\ntrain_threads = 4\n");
  ASSERT_TRUE(models) << models.error().message;
  EXPECT_FALSE(models->at("a").training.train_tokens);
  EXPECT_EQ(models->at("b").training.train_tokens, std::vector<std::string>());
  EXPECT_EQ(models->at("b").training.threads, 4);
  EXPECT_THAT(Problems("[a]\nbase = 'm'\ntrain_tokens = [1]\n"), HasSubstr("train_tokens"));
}

TEST_F(ModelListTest, RejectsBadTrainingSettings) {
  const std::string problems = Problems(
      "[a]\nbase = 'm'\ndialect = 'sglang'\ndtype = 'int4'\ntrain_device = 'cuda:0,'\n"
      "server_device = 'cuda:0,1'\nranks = 0\n[b]\nmodel = 'm'\n");
  for (const char* said :
       {"add a `url`", "dtype", "train_device", "server_device", "ranks", "[b] url"})
    EXPECT_THAT(problems, HasSubstr(said));
}

TEST_F(ModelListTest, ReadsWhatDecidesTheEnginesAdaptersAndContextParallelism) {
  const auto models = Load(
      "[a]\nbase = 'm'\n[b]\nbase = 'm'\nurl = 'http://x'\ndialect = 'sglang'\nranks = 2\n"
      "train_hosts = ['h']\ntrain_address = 'l'\ncontext_parallel = 4\nadapt_experts = false\n");
  ASSERT_TRUE(models) << models.error().message;
  const ModelTraining& plain = models->at("a").training;
  EXPECT_EQ(plain.server, "embedded");
  EXPECT_EQ(plain.context_parallel, 1);
  EXPECT_TRUE(plain.adapt_experts);
  const ModelTraining& changed = models->at("b").training;
  EXPECT_EQ(changed.server, "sglang");
  EXPECT_EQ(changed.context_parallel, 4);
  EXPECT_FALSE(changed.adapt_experts);
  const std::string problems = Problems(
      "[a]\nbase = 'm'\nranks = 3\ncontext_parallel = 2\nadapt_experts = 1\n"
      "[b]\nbase = 'm'\nranks = 2\ncontext_parallel = 2.5\n");
  for (const char* setting : {"[a] context_parallel", "[a] adapt_experts", "[b] context_parallel"})
    EXPECT_THAT(problems, HasSubstr(setting));
}

TEST_F(ModelListTest, NamesTheEmbeddedServerAtAUrlToTheEngine) {
  const auto models = Load(
      "[a]\nbase = 'm'\nurl = 'http://x'\ndialect = 'embedded'\n"
      "[b]\nbase = 'm'\ndialect = 'vllm'\n");
  ASSERT_TRUE(models) << models.error().message;
  EXPECT_FALSE(models->at("a").embedded);
  for (const auto& [name, model] : *models) {
    EXPECT_EQ(model.training.server, "embedded") << name;
    EXPECT_EQ(model.dialect, FindDialect("vllm")) << name;
    EXPECT_TRUE(CheckTrainable(model)) << name;
  }
}

TEST_F(ModelListTest, NamesTheDialectThatCannotBeTrained) {
  const auto models =
      Load("[a]\nurl = 'http://x'\nbase = 'm'\n[b]\nurl = 'http://x'\ndialect = 'vllm'\n");
  ASSERT_TRUE(models) << models.error().message;
  EXPECT_THAT(CheckTrainable(models->at("a")).error().message, HasSubstr("dialect openai"));
  EXPECT_THAT(CheckTrainable(models->at("b")).error().message, HasSubstr("no `base`"));
}

TEST_F(ModelListTest, OnlyAModelThatCanBeTrainedHasALocalPuller) {
  ::setenv(kModelSocketsVariable, "/sockets", 1);
  const auto models = Load("[own]\nbase = 'm'\n[served]\nurl = 'http://x/v1'\ndialect = 'vllm'\n");
  ::unsetenv(kModelSocketsVariable);
  ASSERT_TRUE(models) << models.error().message;
  EXPECT_NE(models->at("own").replicas.at(0).puller.url, "");
  EXPECT_EQ(models->at("served").replicas.at(0).puller.url, "");
}

TEST_F(ModelListTest, EachReplicaHasAPullerAndOnlyThePullerReadsTheAdminKey) {
  ASSERT_TRUE(WriteFileAtomically(folder_.path() / "key", "ordinary"));
  const auto at_worker = Load(
      "[a]\nbase = 'm'\ndialect = 'sglang'\nurl = ['http://x/v1', 'http://y/v1']\n"
      "puller = ['http://x:1', 'http://y:1']\nkey_file = 'key'\nadmin_key_file = 'admin'\n");
  ASSERT_TRUE(at_worker) << at_worker.error().message;
  EXPECT_TRUE(CheckTrainable(at_worker->at("a")));
  EXPECT_EQ(at_worker->at("a").replicas.at(1).puller.url, "http://y:1");
  const auto at_puller = [&] {
    return LoadModels(folder_.path() / "models.toml", {.samples = false, .pulls_for = "a"});
  };
  EXPECT_THAT(at_puller().error().message, HasSubstr("admin_key_file"));
  ASSERT_TRUE(WriteFileAtomically(folder_.path() / "admin", "secret\n"));
  const Replica replica = at_puller()->at("a").replicas.at(0);
  EXPECT_EQ(replica.admin.key, "secret");
  EXPECT_EQ(replica.server.key, "ordinary");
}

TEST_F(ModelListTest, RejectsBadReplicasAndHosts) {
  const std::string problems = Problems(
      "[a]\nurl = ['http://x', 3]\npuller = 'http://x:1'\n[b]\nurl = []\n"
      "[c]\nbase = 'm'\ntrain_hosts = ['-oProxyCommand=x']\n"
      "[d]\nbase = 'm'\nranks = 2\ntrain_device = 'cuda:0,1,2'\n");
  for (const char* said :
       {"[a] url", "[a] puller", "[b] url", "[c] train_hosts", "[c] train_address", "[d] ranks"})
    EXPECT_THAT(problems, HasSubstr(said));
}

TEST_F(ModelListTest, ScalesTheDefaultConcurrencyWithGpusAndListsAssignedOnes) {
  ASSERT_TRUE(
      Load("[a]\nurl = 'http://x'\n[b]\nurl = 'http://x'\nconcurrency = 3\n"
           "[c]\nbase = 'm'\ntrain_device = 'cuda:0,1'\nserver_device = ['cuda:5', 'cuda:1']\n"));
  const auto models = LoadModels(folder_.path() / "models.toml", {.devices = 8});
  EXPECT_EQ(models->at("a").concurrency, 128);
  EXPECT_EQ(models->at("b").concurrency, 3);
  EXPECT_EQ(models->at("c").concurrency, std::nullopt) << "it follows its servers' load";
  EXPECT_EQ(models->at("c").replicas.size(), 2U);
  EXPECT_THAT(AssignedGpus(*models), testing::ElementsAre(0, 1, 5));
}

TEST_F(ModelListTest, OmitAndRenameTakeOnlyTheDialectsOptionalFields) {
  const std::string entry = "[a]\nurl = 'http://x'\n";
  const auto models = Load(entry + "omit = ['top_p']\nrename = {seed = 'random_seed'}\n");
  ASSERT_TRUE(models) << models.error().message;
  EXPECT_EQ(models->at("a").field_names,
            (std::map<std::string, std::string>{{"top_p", ""}, {"seed", "random_seed"}}));
  for (const auto& [settings, problem] : std::map<std::string, std::string>{
           {"omit = ['messages']", "'messages' is not one of temperature"},
           {"omit = 'seed'", "write a list"},
           {"rename = ['seed']", "write a table"},
           {"rename = {seed = 3}", "give seed a name"},
           {"rename = {seed = 'top_p'}", "give seed a name"},
           {"rename = {seed = 'a', top_p = 'a'}", "give top_p a name"},
           {"omit = ['seed']\nrename = {seed = 'a'}", "already omitted"},
           {"dialect = 'responses'\nomit = ['max_tokens']", "max_output_tokens"}})
    EXPECT_THAT(Problems(entry + settings), HasSubstr(problem)) << settings;
}

}  // namespace
}  // namespace warpsmith
