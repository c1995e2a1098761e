#include "gateway/core/access.h"

#include <gmock/gmock.h>

namespace warpsmith {
namespace {

const std::string kAlice(32, 'a'), kBob(64, 'b');

Tokens TwoTokens() {
  auto tokens =
      Tokens::Parse("# who may ask\n\nsubmitter alice " + kAlice + "\nreader bob " + kBob + "\n");
  EXPECT_TRUE(tokens.has_value());
  return std::move(*tokens);
}

int StatusOf(const HttpRequest& request, const Tokens* tokens) {
  const auto recognized = Recognize(request, tokens);
  const auto* refused = std::get_if<HttpReply>(&recognized);
  return refused ? refused->status : 200;
}

TEST(Tokens, ALineThatIsNoneIsNamed) {
  for (const std::string& line :
       std::vector<std::string>{"submitter alice", "submitter alice short", "king alice " + kAlice,
                                "reader bob " + kBob + " more"}) {
    const auto tokens = Tokens::Parse("# first\n" + line + "\n");
    ASSERT_FALSE(tokens.has_value()) << line;
    EXPECT_THAT(tokens.error().message, testing::HasSubstr("line 2")) << line;
  }
  EXPECT_TRUE(Tokens::Parse("# nobody\n")->empty());
}

// Somebody may mend the file, and take a name out of it in the same moment.
TEST(Tokens, ALineThatIsNoneHidesNoOther) {
  const Tokens tokens = Tokens::WhatIsFine("king alice " + kAlice + "\nreader bob " + kBob + "\n");
  EXPECT_FALSE(tokens.Find(kAlice));
  EXPECT_TRUE(tokens.Find(kBob));
}

TEST(Tokens, ARuleMayQuoteAValueWithSpaces) {
  const auto tokens = Tokens::Parse("oidc submitter groups=\"ML Platform\" tenant=ml\n");
  ASSERT_TRUE(tokens.has_value());
  const auto find = [&](const char* group) {
    Json claims;
    claims["groups"].push_back(group);
    return tokens->Find(SignOn{"ada", claims});
  };
  EXPECT_EQ(find("ML Platform"), (Visitor{"oidc:ada", AccessLevel::kSubmitter, "ml"}));
  EXPECT_FALSE(find("ML"));
  EXPECT_FALSE(Tokens::Parse("oidc submitter groups=\"ML tenant=ml\n").has_value());
}

TEST(Access, AGatewayWithAKeyHasNoOperatorWithoutAToken) {
  EXPECT_EQ(std::get<Visitor>(Recognize({}, nullptr, false)).access, AccessLevel::kOperator);
  EXPECT_EQ(std::get<Visitor>(Recognize({}, nullptr, true)).access, AccessLevel::kSubmitter);
}

TEST(Access, AnUnknownTokenIsNoVisitor) {
  const Tokens tokens = TwoTokens();
  EXPECT_EQ(StatusOf({.headers = {{"authorization", "Bearer nobody"}}}, &tokens), 401);
  EXPECT_EQ(StatusOf({.headers = {{"authorization", kAlice}}}, &tokens), 401);
  const auto alice = Recognize({.headers = {{"authorization", "Bearer " + kAlice}}}, &tokens);
  EXPECT_EQ(std::get<Visitor>(alice).name, "alice");
  EXPECT_EQ(std::get<Visitor>(alice).access, AccessLevel::kSubmitter);
  EXPECT_EQ(std::get<Visitor>(Recognize({}, &tokens)).access, AccessLevel::kOpen);
}

// A page in a browser may ask whatever its own name points to.
TEST(Access, WithoutTokensANameOfSomebodyElseIsRefused) {
  for (const char* host :
       {"evil.example", "evil.example:7480", "127.evil.example", "10.0.0.1:80", "[::2]:80"})
    EXPECT_EQ(StatusOf({.headers = {{"host", host}}}, nullptr), 403) << host;
  for (const char* host : {"localhost:7480", "127.0.0.1:7480", "127.0.0.1", "[::1]:7480", "[::1]"})
    EXPECT_EQ(StatusOf({.headers = {{"host", host}}}, nullptr), 200) << host;
}

TEST(RateLimit, TwiceAsManyAtOnceAndThenOneByOne) {
  RateLimit limit(2);
  TimePoint now{};
  for (int i = 0; i < 4; ++i) EXPECT_TRUE(limit.Allow(now, "alice"));
  EXPECT_FALSE(limit.Allow(now, "alice"));
  EXPECT_TRUE(limit.Allow(now, "bob"));
  now += std::chrono::milliseconds(499);
  EXPECT_FALSE(limit.Allow(now, "alice"));
  now += std::chrono::milliseconds(2);
  EXPECT_TRUE(limit.Allow(now, "alice"));
  EXPECT_FALSE(limit.Allow(now, "alice"));
}

}  // namespace
}  // namespace warpsmith
