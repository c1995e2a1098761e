#include <gtest/gtest.h>

#include <cstdlib>

#include "common/objects/s3/parts.h"
#include "common/objects/s3/settings.h"
#include "common/runtime/files.h"

namespace warpsmith {
namespace {

// Returns the URL of the bucket `b`, or the error's message. Nothing is sent.
std::string UrlFromConfig(const std::string& text, const char* profile = "") {
  const TempDirectory folder = *TempDirectory::Make("aws");
  EXPECT_TRUE(WriteFileAtomically(folder.path() / "config", text, Sync::kNo));
  for (const char* name : {"AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_S3", "AWS_DEFAULT_PROFILE",
                           "AWS_S3_ADDRESSING_STYLE"})
    unsetenv(name);
  setenv("AWS_CONFIG_FILE", (folder.path() / "config").c_str(), 1);
  setenv("AWS_PROFILE", profile, 1);
  setenv("AWS_REGION", "eu-west-1", 1);
  const auto settings = S3Settings::Read();
  return settings ? settings->BucketUrl("b") : settings.error().message;
}

TEST(S3Settings, TheChosenProfileGivesTheEndpointAndTheAddressingStyle) {
  const std::string text =
      "\ufeff[default]\r\ns3 =\r\n\t# a comment\r\n\taddressing_style = virtual ; another\r\n"
      "endpoint_url = http://one:81/\r\n"
      "[profile second]\n  services = own\n  addressing_style = virtual\n"
      "[services own]\ns3 =\n  endpoint_url = https://two\nsts =\n  endpoint_url = https://no\n"
      "[profile wrong]\ns3 =\n  addressing_style = host\n";
  EXPECT_EQ(UrlFromConfig(text), "http://b.one:81");
  EXPECT_EQ(UrlFromConfig(text, "second"), "https://two/b");
  EXPECT_EQ(UrlFromConfig(text, "wrong"),
            "the addressing style is `host`: write auto, virtual or path");
  EXPECT_EQ(UrlFromConfig(""), "https://b.s3.eu-west-1.amazonaws.com");
}

TEST(S3Settings, AmazonGetsANameWithADotInThePath) {
  S3Settings settings;
  settings.region = "cn-north-1";
  settings.addressing_style = "auto";
  EXPECT_EQ(settings.BucketUrl("a.b"), "https://s3.cn-north-1.amazonaws.com.cn/a.b");
}

TEST(FileParts, CoverAnyFileWithinTheLimitsOfS3) {
  for (const uint64_t size : {0ULL, 1ULL, 8ULL << 20, (8ULL << 20) + 1, 84'000'000'001ULL}) {
    const std::vector<FilePart> parts = PartsOfFile(0, size);
    ASSERT_FALSE(parts.empty());
    EXPECT_LE(parts.size(), 10'000U);
    uint64_t end = 0;
    for (const FilePart& part : parts) {
      ASSERT_EQ(part.offset, end);
      end += part.size;
      ASSERT_TRUE(end == size || (part.size == parts[0].size && part.size >= 5 << 20));
    }
    EXPECT_EQ(end, size);
  }
}

}  // namespace
}  // namespace warpsmith
