#include "devices/device/normal_table.h"

#include <bit>
#include <cmath>

#include "devices/device/content_value.h"

namespace warpsmith {
namespace {

// The x >= 0 that a standard normal exceeds with probability `tail`, by Newton's method from a
// point that is not above it: from there every step stays below.
double Quantile(double tail, double from) {
  double x = from;
  for (double step = 1; step > 1e-14;) {
    const double density = std::exp(-0.5 * x * x) * 0.3989422804014327;
    step = (0.5 * std::erfc(x * 0.7071067811865476) - tail) / density;
    x += step;
  }
  return x;
}

std::vector<float> MakeTable() {
  const auto place = [](int piece) { return std::bit_cast<float>((piece + (126 << 5)) << 18); };
  std::vector<float> table(2 * kNormalPieces);
  double above = 0;  // at the end of the piece; the last piece is one place, 2^31: a half
  for (int piece = kNormalPieces - 2; piece >= 0; --piece) {
    const double begin = place(piece), end = place(piece + 1);
    const double below = Quantile(begin * 0x1p-32, above);
    const double slope = (above - below) / (end - begin);
    table[static_cast<size_t>(piece)] = static_cast<float>(below - slope * begin);
    table[static_cast<size_t>(kNormalPieces + piece)] = static_cast<float>(slope);
    above = below;
  }
  return table;
}

}  // namespace

const std::vector<float>& NormalTable() {
  static const std::vector<float> table = MakeTable();
  return table;
}

}  // namespace warpsmith
