#include "common/serving/agent_list.h"

#include <gmock/gmock.h>

#include "common/runtime/files.h"
#include "common/serving/model_list.h"

namespace warpsmith {
namespace {

class AgentListTest : public ::testing::Test {
 protected:
  std::filesystem::path Write(const std::string& text) {
    EXPECT_TRUE(WriteFileAtomically(folder_.path() / "models.toml", text));
    return folder_.path() / "models.toml";
  }
  TempDirectory folder_ = TempDirectory::Make("agents").value();
};

TEST_F(AgentListTest, AnEntryExtendsAShippedAgentAndIsNoModel) {
  const auto list = Write(
      "[m]\nurl = \"http://x\"\n[a]\nagent = \"claude-code\"\nprogram = \"bin/claude\"\n"
      "arguments = [\"--verbose\"]\nenv = {EXTRA = \"1\"}\nmemory_mb = 512\n");
  const auto agents = LoadAgents(list);
  ASSERT_TRUE(agents) << agents.error().message;
  const AgentEntry& agent = agents->at("a");
  EXPECT_EQ(agent.command.front(), folder_.path() / "bin/claude");
  EXPECT_EQ(agent.command.back(), "--verbose");
  EXPECT_EQ(agent.api, ModelApi::kMessages);
  EXPECT_TRUE(agent.env.contains("EXTRA") && agent.env.contains("ANTHROPIC_BASE_URL"));
  EXPECT_EQ(agent.memory_mb, 512);
  EXPECT_EQ(LoadModels(list).value().size(), 1U);
  EXPECT_FALSE(FindAgent(*agents, "m"));
  EXPECT_FALSE(FindAgent(*agents, "codex")) << "a worker runs only what its list names";
}

TEST_F(AgentListTest, ReportsEveryProblem) {
  const auto agents = LoadAgents(
      Write("[a]\nagent = \"vim\"\nurl = \"http://x\"\n[b]\ncommand = \"sh -c\"\napi = \"soap\"\n"
            "[c]\ncommand = [\"sh\"]\ndisk_mb = 0\nenv = {A = 1}\nfiles = {\"../x\" = \"\"}\n"));
  ASSERT_FALSE(agents);
  for (const char* part : {"[a] agent: write one of claude-code, codex, mini-swe-agent", "`url`",
                           "[b] command", "[b] api", "[c] disk_mb", "[c] env", "[c] files"})
    EXPECT_THAT(agents.error().message, ::testing::HasSubstr(part));
}

}  // namespace
}  // namespace warpsmith
