#include "policy/llm/served_adapters.h"

#include <gmock/gmock.h>

#include <optional>
#include <set>

#include "common/runtime/files.h"
#include "common/wire/json.h"

namespace warpsmith {
namespace {

// Plays vLLM's adapter routes, which reject a name that is loaded already or is unknown.
class ServedAdaptersTest : public ::testing::Test {
 protected:
  Result<std::string> Serve(const std::string& path, const std::string& body) {
    if (failure_) return Fail(*failure_, "by the test");
    const std::string name = Json::parse(body).at("lora_name");
    if (path == "/v1/unload_lora_adapter" ? loaded_.erase(name) == 1 : loaded_.insert(name).second)
      return "Success";
    return Fail(ErrorCode::kInvalidInput, "The lora adapter has already been loaded.");
  }

  // The worker removes the pulled files once the policy has them.
  Status Add(uint64_t step) {
    const auto pulled = folder_.path() / "pulled";
    RETURN_IF_ERROR(MakeDirectories(pulled));
    for (const char* file : {"adapter_config.json", "adapter_model.safetensors"})
      RETURN_IF_ERROR(WriteFileAtomically(pulled / file, std::to_string(step), Sync::kNo));
    Status added = adapters_->Add(pulled, {1, step});
    std::filesystem::remove_all(pulled);
    return added;
  }

  TempDirectory folder_ = std::move(*TempDirectory::Make("adapters"));
  std::set<std::string> loaded_;
  std::optional<ErrorCode> failure_;
  std::optional<ServedAdapters> adapters_{
      std::in_place,
      [this](const std::string& path, const std::string& body) { return Serve(path, body); }};
};

TEST_F(ServedAdaptersTest, KeepsThePreviousVersionWhenTheServerRejectsOne) {
  ASSERT_TRUE(Add(1));
  failure_ = ErrorCode::kInvalidInput;
  EXPECT_THAT(Add(2).error().message, testing::HasSubstr("weights 1.2"));
  EXPECT_EQ(adapters_->newest()->version.step, 1U);
  EXPECT_TRUE(loaded_.contains(adapters_->newest()->name));
}

TEST_F(ServedAdaptersTest, LoadsTheNewestVersionIntoAServerThatWasDown) {
  failure_ = ErrorCode::kUnavailable;
  ASSERT_TRUE(Add(1));
  failure_.reset();
  ASSERT_TRUE(adapters_->Reload());
  EXPECT_TRUE(adapters_->Reload()) << "loading it twice is no error";
  EXPECT_THAT(loaded_, testing::ElementsAre(adapters_->newest()->name));
  EXPECT_EQ(ReadFile(adapters_->newest()->folder / "adapter_model.safetensors"), "1");
}

TEST_F(ServedAdaptersTest, UnloadsAVersionOnlyWhenNoRequestHoldsIt) {
  ASSERT_TRUE(Add(1));
  auto held = adapters_->newest();
  ASSERT_TRUE(Add(2));
  ASSERT_TRUE(Add(3));
  EXPECT_THAT(loaded_, testing::UnorderedElementsAre(held->name, adapters_->newest()->name));
  held.reset();
  ASSERT_TRUE(Add(4));
  EXPECT_THAT(loaded_, testing::ElementsAre(adapters_->newest()->name));
  adapters_.reset();
  EXPECT_THAT(loaded_, testing::IsEmpty());
  EXPECT_TRUE(std::filesystem::is_empty(folder_.path()));
}

}  // namespace
}  // namespace warpsmith
