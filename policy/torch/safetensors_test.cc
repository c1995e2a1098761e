#include "policy/torch/safetensors.h"

#include <gmock/gmock.h>

#include <cmath>
#include <cstring>

#include "common/base/random.h"
#include "common/runtime/files.h"

namespace warpsmith {
namespace {

using ::testing::HasSubstr;

TensorFile Small() {
  return {.metadata = {{"step", "7"}, {"name", "a \"quoted\" one"}},
          .tensors = {{"a.weight", {.shape = {2, 3}, .values = {1, -2, 3.5f, 0, 1e-30f, 6}}},
                      {"b", {.shape = {}, .values = {9}}},
                      {"empty", {.shape = {0, 4}, .values = {}}}}};
}

std::string WithHeader(const std::string& header, const std::string& data) {
  const uint64_t length = header.size();
  std::string bytes(8, '\0');
  std::memcpy(bytes.data(), &length, 8);
  return bytes + header + data;
}

std::string Problem(const std::string& bytes) {
  const auto file = DecodeTensors(bytes);
  if (file) return "none";
  EXPECT_EQ(file.error().code, ErrorCode::kCorrupt);
  return file.error().message;
}

TEST(Safetensors, RefusesATornFileAtEveryByte) {
  const std::string whole = EncodeTensors(Small());
  ASSERT_TRUE(DecodeTensors(whole));
  for (size_t size = 0; size < whole.size(); ++size)
    EXPECT_NE(Problem(whole.substr(0, size)), "none") << size;
  EXPECT_NE(Problem(whole + "x"), "none");
}

TEST(Safetensors, RefusesHeadersThatLie) {
  const std::string data(8, '\0');
  EXPECT_THAT(Problem(WithHeader("[1]", data)), HasSubstr("not a JSON object"));
  EXPECT_THAT(
      Problem(WithHeader(R"({"a":{"dtype":"F16","shape":[4],"data_offsets":[0,8]}})", data)),
      HasSubstr("F32"));
  EXPECT_THAT(
      Problem(WithHeader(R"({"a":{"dtype":"F32","shape":[2],"data_offsets":[0,4]}})", data)),
      HasSubstr("fit"));
  EXPECT_THAT(
      Problem(WithHeader(R"({"a":{"dtype":"F32","shape":[2],"data_offsets":[4,12]}})", data)),
      HasSubstr("fit"));
  EXPECT_THAT(
      Problem(WithHeader(R"({"a":{"dtype":"F32","shape":[2],"data_offsets":[8,0]}})", data)),
      HasSubstr("fit"));
  EXPECT_THAT(
      Problem(WithHeader(R"({"a":{"dtype":"F32","shape":[-2],"data_offsets":[0,8]}})", data)),
      HasSubstr("shape"));
  EXPECT_THAT(
      Problem(WithHeader(
          R"({"a":{"dtype":"F32","shape":[4294967296,4294967296],"data_offsets":[0,8]}})", data)),
      HasSubstr("shape"));
  EXPECT_THAT(
      Problem(WithHeader(R"({"a":{"dtype":"F32","shape":[1],"data_offsets":[0,4]}})", data)),
      HasSubstr("not what the header describes"));
  EXPECT_THAT(Problem(std::string(8, '\xff')), HasSubstr("beyond the file"));
  // Two tensors over the first half, and nothing over the second.
  EXPECT_THAT(Problem(WithHeader(R"({"a":{"dtype":"F32","shape":[1],"data_offsets":[0,4]},)"
                                 R"("b":{"dtype":"F32","shape":[1],"data_offsets":[0,4]}})",
                                 data)),
              HasSubstr("shares its data"));
  EXPECT_THAT(Problem(WithHeader(std::string(2 << 20, '['), data)), HasSubstr("1 MiB"));
}

TEST(Safetensors, NoMutationCrashes) {
  const std::string whole = EncodeTensors(Small());
  Random random(1);
  for (int i = 0; i < 20000; ++i) {
    std::string bytes = whole;
    for (uint64_t n = 1 + random.Below(4); n > 0; --n)
      bytes[random.Below(bytes.size())] = static_cast<char>(random.Bits());
    (void)DecodeTensors(bytes);
  }
}

TEST(Safetensors, ComesBackAsItWas) {
  const auto temp = TempDirectory::Make("safetensors");
  ASSERT_TRUE(temp);
  const auto path = temp->path() / "weights.safetensors";
  EXPECT_EQ(ReadTensors(path).error().code, ErrorCode::kNotFound);
  ASSERT_TRUE(WriteTensors(path, Small()));
  const auto back = ReadTensors(path);
  ASSERT_TRUE(back) << back.error().message;
  EXPECT_EQ(*back, Small());
  // The data starts aligned for those who map the file.
  uint64_t length = 0;
  std::memcpy(&length, EncodeTensors(Small()).data(), 8);
  EXPECT_EQ(length % 8, 0u);
}

TEST(Safetensors, RefusesShardsThatAreNotWhatTheirIndexSays) {
  const auto temp = TempDirectory::Make("safetensors");
  const auto folder = temp->path() / "shards";
  const TensorFile a{.tensors = {{"a", {.values = {1}}}}};
  ASSERT_TRUE(WriteTensors(temp->path() / "outside", a));
  ASSERT_TRUE(WriteTensors(folder / "1", a));
  ASSERT_TRUE(WriteTensors(folder / "2", {{{"step", "8"}}, {{"b", {.values = {1}}}}}));
  ASSERT_TRUE(WriteFileAtomically(folder / "torn", "short"));
  EXPECT_THAT(ReadTensors(folder).error().message, HasSubstr("index.json` is missing"));
  const auto problem = [&](const std::string& index) {
    EXPECT_TRUE(WriteFileAtomically(folder / "model.safetensors.index.json", index));
    const auto file = ReadTensors(folder);
    return file ? "none" : file.error().message;
  };
  EXPECT_THAT(problem("[1"), HasSubstr("without weight_map"));
  EXPECT_THAT(problem(R"({"weight_map": {"a": 1}})"), HasSubstr("no file for `a`"));
  EXPECT_THAT(problem(R"({"weight_map": {"a": "../outside"}})"), HasSubstr("is missing"));
  EXPECT_THAT(problem(R"({"weight_map": {"a": "torn"}})"), HasSubstr("torn: "));
  EXPECT_THAT(problem(R"({"weight_map": {"a": "1", "c": "1"}})"), HasSubstr("other tensors"));
  EXPECT_THAT(problem(R"({"weight_map": {"a": "1", "b": "2"}})"), HasSubstr("other weights"));
  EXPECT_EQ(problem(R"({"weight_map": {"a": "1"}})"), "none");
}

TEST(Safetensors, AboveTheLimitTheyAreShardsAsHuggingFaceHasThem) {
  const auto temp = TempDirectory::Make("safetensors");
  ASSERT_TRUE(ExportTensors(temp->path() / "one", Small(), {.shard_bytes = 28}));
  EXPECT_EQ(ReadFile(temp->path() / "one").value(), EncodeTensors(Small()));
  const auto folder = temp->path() / "two";
  ASSERT_TRUE(ExportTensors(folder, Small(), {.shard_bytes = 8}));  // less than the first tensor
  EXPECT_EQ(ReadTensors(folder).value(), Small());
  EXPECT_EQ(ReadFile(folder / "model.safetensors.index.json").value(), R"({
  "metadata": {
    "total_size": 28
  },
  "weight_map": {
    "a.weight": "model-00001-of-00002.safetensors",
    "b": "model-00002-of-00002.safetensors",
    "empty": "model-00002-of-00002.safetensors"
  }
}
)");
}

TEST(Safetensors, BFloat16IsTheNearestWithTiesToEven) {
  const auto through = [](float value) {
    const TensorFile file{.tensors = {{"a", {.shape = {2}, .values = {7, value}}}}};
    return DecodeTensors(EncodeTensors(file, FilePrecision::kBFloat16))
        .value()
        .tensors["a"]
        .values[1];
  };
  EXPECT_EQ(through(-3.5f), -3.5f);
  EXPECT_EQ(through(257), 256);  // from 256 on it has the even numbers
  EXPECT_EQ(through(259), 260);
  EXPECT_EQ(through(257.01f), 258);
  EXPECT_EQ(through(-INFINITY), -INFINITY);
  EXPECT_TRUE(std::isnan(through(std::nanf("0x3fffff"))));
  const auto theirs = DecodeTensors(
      WithHeader(R"({"a":{"dtype":"BF16","shape":[1],"data_offsets":[0,2]}})", "\xc0\x3f"));
  EXPECT_EQ(theirs.value().tensors.at("a").values[0], 1.5f);
}

}  // namespace
}  // namespace warpsmith
