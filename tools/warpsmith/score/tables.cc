#include "tools/warpsmith/score/tables.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <array>
#include <utility>
#include <vector>

#include "tools/warpsmith/score/verdict_text.h"
#include "tools/warpsmith/terminal/table.h"

namespace warpsmith {
namespace {

using LevelRows = std::vector<std::pair<std::string, const Json*>>;

std::string RateCell(const Json& row, const char* name, const std::string& key) {
  const Json &rate = row[name][key], &interval = row["intervals"][name][key];
  if (rate.is_null()) return "-";
  return fmt::format("{:.1f}% ({:.0f}-{:.0f})", 100 * rate.get<double>(),
                     100 * interval[0].get<double>(), 100 * interval[1].get<double>());
}

std::string MeanCell(const Json& speed) {
  const Json &mean = speed["geometric_mean"], &interval = speed["intervals"]["geometric_mean"];
  if (mean.is_null()) return "-";
  const std::string value = fmt::format("{:.3g}x", mean.get<double>());
  // One or two problems say almost nothing about the mean over all problems.
  constexpr double kWidestShownRatio = 1e6;
  if (interval[1].get<double>() > kWidestShownRatio * interval[0].get<double>())
    return value + " (too few)";
  return fmt::format("{} ({:.3g}-{:.3g})", value, interval[0].get<double>(),
                     interval[1].get<double>());
}

std::string CorrectnessTable(const Json& score, const LevelRows& rows) {
  constexpr std::array kCounts = {"problems", "scored", "answers", "compiled", "correct"};
  std::vector<std::string> ks{"1"};
  if (const std::string most = std::prev(score["pass_at_k"].end()).key(); most != "1")
    ks.push_back(most);
  const bool has_tokens = score["tokens"] != 0, has_cost = score["cost"] != 0;
  std::vector<std::string> headers{"level"};
  for (const char* count : kCounts) headers.push_back(fmt::format(">{}", count));
  for (const std::string& k : ks) headers.push_back(">pass@" + k);
  if (has_tokens) headers.emplace_back(">tokens");
  if (has_cost) headers.emplace_back(">cost");
  Table table(std::move(headers));
  for (const auto& [level, row] : rows) {
    std::vector<std::string> cells{level};
    for (const char* count : kCounts) cells.push_back(JsonLine(row->at(count)));
    for (const std::string& k : ks) cells.push_back(RateCell(*row, "pass_at_k", k));
    if (has_tokens) cells.push_back(JsonLine(row->at("tokens")));
    if (has_cost) cells.push_back(fmt::format("{:.4f}", row->at("cost").get<double>()));
    table.Add(std::move(cells));
  }
  return table.ToString();
}

std::string SpeedTable(const Json& score, const LevelRows& rows) {
  std::vector<std::string> headers{"against", "level"};
  for (const auto& p : score["fast_p"].items()) headers.push_back(">fast_" + p.key());
  headers.emplace_back(">geometric mean");
  Table table(std::move(headers));
  const auto add = [&](const std::string& baseline, const std::string& level, const Json& speed) {
    std::vector<std::string> cells{baseline, level};
    for (const auto& p : speed["fast_p"].items())
      cells.push_back(RateCell(speed, "fast_p", p.key()));
    cells.push_back(MeanCell(speed));
    table.Add(std::move(cells));
  };
  for (const auto& baseline : score["against"].items())
    for (const auto& [level, row] : rows)
      add(baseline.key(), level, row->at("against")[baseline.key()]);
  if (score.contains("against_faster"))
    for (const auto& [level, row] : rows)
      add("faster of eager, compile", level, row->at("against_faster"));
  return table.ToString();
}

std::string UnscoredList(const Json& unscored, std::string_view kind, std::string_view heading) {
  constexpr size_t kMaxListed = 10;
  constexpr size_t kMaxReasonBytes = 200;
  std::string lines;
  size_t count = 0;
  for (const Json& entry : unscored) {
    const auto text = [&](const char* name) { return entry[name].get<std::string>(); };
    if (text("kind") != kind || ++count > kMaxListed) continue;
    const std::string why =
        text("why").substr(0, std::min(text("why").find('\n'), kMaxReasonBytes));
    lines += fmt::format("  {}: {}\n", text(kind == "unusable" ? "problem" : "source"), why);
    if (entry.contains("remedy")) lines += fmt::format("    {}\n", text("remedy"));
  }
  if (count > kMaxListed) lines += fmt::format("  and {} more in score.json\n", count - kMaxListed);
  return count == 0 ? "" : fmt::format("\n{} ({}):\n{}", heading, count, lines);
}

}  // namespace

std::string ScoreText(const Json& score) {
  LevelRows rows;
  for (const auto& level : score["levels"].items()) rows.emplace_back(level.key(), &level.value());
  if (rows.size() > 1) rows.emplace_back("all", &score);
  const auto protocols = score["protocols"].get<std::vector<std::string>>();
  std::string text = fmt::format(
      "{} on {}, with 95% confidence intervals\nProtocol: {}{}\nTolerance: {}\n\n{}{}\n{}",
      score["name"].get<std::string>(), score["device_name"].get<std::string>(),
      protocols.empty() ? "none" : fmt::format("{}", fmt::join(protocols, " and ")),
      score["dtype"].is_null() ? "" : ", cast to " + score["dtype"].get<std::string>(),
      score["tolerance"]["text"].get<std::string>(), FailuresByCause(score["results"]),
      CorrectnessTable(score, rows), score["depth"] == "verify" ? "" : SpeedTable(score, rows));
  if (const Json& reused = score["reused"]; reused["answers"] != 0 || reused["evaluations"] != 0)
    text += fmt::format("\nReused from earlier calls: {} sampled answers and {} evaluations.\n",
                        JsonLine(reused["answers"]), JsonLine(reused["evaluations"]));
  if (score["missing"] != 0)
    text += fmt::format("\nProblems without an answer: {}. score.json lists them.\n",
                        JsonLine(score["missing"]));
  for (const auto& [kind, heading] : {std::pair{"unusable", "Unusable problems"},
                                      {"unsupported", "Answers that meet a limit of Warpsmith"},
                                      {"infrastructure", "Infrastructure failures"},
                                      {"untimed", "Missing baseline timings"},
                                      {"unreadable", "Unreadable answers"},
                                      {"unmatched", "Answers that match no problem"}})
    text += UnscoredList(score["unscored"], kind, heading);
  if (!score["warnings"].empty()) text += "\n";
  for (const Json& warning : score["warnings"])
    text += fmt::format("warning: {}\n", warning.get<std::string>());
  return Printable(std::move(text));
}

}  // namespace warpsmith
