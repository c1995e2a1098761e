#include "common/model/messages/transferred_files.h"

#include <gmock/gmock.h>

#include <string>
#include <vector>

namespace warpsmith {
namespace {

bool AcceptsNames(const std::vector<std::string>& names) {
  std::vector<TransferredFile> files;
  files.reserve(names.size());
  for (const std::string& name : names) files.push_back({.name = name});
  return CheckTransferredFiles(files).has_value();
}

TEST(TransferredFiles, NamesStayInsideTheFolder) {
  EXPECT_TRUE(AcceptsNames({"README.md", "data/train..1.jsonl", "data-2/a b.parquet"}));
  for (const char* name : {"", "/etc/passwd", "..", "../a", "a/../../b", "a/./b", "a/", "a\nb"})
    EXPECT_FALSE(AcceptsNames({name})) << name;
  EXPECT_FALSE(AcceptsNames({std::string("a\0/b", 4)}));
}

TEST(TransferredFiles, NamesDoNotCollide) {
  EXPECT_FALSE(AcceptsNames({}));
  EXPECT_FALSE(AcceptsNames({"a", "a"}));
  EXPECT_FALSE(AcceptsNames({"a/b", "a-b", "a"}));
}

TEST(TransferredFiles, OnlyAPathInsideACompleteUploadCounts) {
  const std::string upload = "/data/uploads/" + std::string(64, 'a');
  EXPECT_TRUE(IsInUpload(upload));
  EXPECT_TRUE(IsInUpload(upload + "/chats.jsonl"));
  for (const std::string& path : {upload + "/../../../keys/learner.key", upload + ".partial",
                                  upload.substr(1), std::string("/data/uploads/mine")})
    EXPECT_FALSE(IsInUpload(path)) << path;
}

}  // namespace
}  // namespace warpsmith
