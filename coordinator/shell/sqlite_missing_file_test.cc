#include <gtest/gtest.h>

#include <filesystem>
#include <future>
#include <utility>
#include <variant>

#include "common/runtime/files.h"
#include "coordinator/shell/sqlite_store.h"

namespace warpsmith {
namespace {

TEST(MissingStoreFile, TheFirstQueryFailsAsUnavailableAndItsRetrySucceeds) {
  const TempDirectory directory = *TempDirectory::Make("missing_file_test");
  std::promise<ClientReply> first, second;
  const auto store = *SqliteStore::Open(directory.path(), {});
  ASSERT_TRUE(store->BeginEpoch());
  store->Start({[](Stored) {}, [](const StoreHealth&) {},
                [&](const ClientId&, ClientAnswer answer) {
                  (answer.id == 1 ? first : second).set_value(std::move(answer.reply));
                }});
  const auto path = directory.path() / "store.sqlite", aside = directory.path() / "aside";

  std::filesystem::rename(path, aside);
  store->Query({ClientId("client"), {1, ListScores{}}, {}, "", ""});
  EXPECT_EQ(std::get<RequestFailed>(first.get_future().get()).code,
            ToString(ErrorCode::kUnavailable));

  std::filesystem::rename(aside, path);
  store->Query({ClientId("client"), {2, ListScores{}}, {}, "", ""});
  EXPECT_TRUE(std::holds_alternative<ScoreList>(second.get_future().get()));
}

}  // namespace
}  // namespace warpsmith
