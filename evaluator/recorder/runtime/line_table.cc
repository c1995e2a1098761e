#include "evaluator/recorder/runtime/line_table.h"

namespace warpsmith::recorder {
namespace {

// Reads little-endian values. Past the end, it reads zeros.
class DwarfReader {
 public:
  explicit DwarfReader(std::string_view bytes) : bytes_(bytes) {}

  [[nodiscard]] bool AtEnd() const { return bytes_.empty(); }

  std::string_view Take(uint64_t count) {
    const std::string_view taken = bytes_.substr(0, count);
    bytes_.remove_prefix(taken.size());
    return taken;
  }

  uint64_t Fixed(size_t count) {
    uint64_t value = 0;
    int shift = -8;
    for (const unsigned char byte : Take(count)) value |= uint64_t{byte} << (shift += 8);
    return value;
  }

  // Returns a negative number in two's complement.
  uint64_t Leb128(bool is_signed = false) {
    uint64_t value = 0, byte = 0x80;
    int shift = 0;
    for (; (byte & 0x80) != 0 && shift < 64; shift += 7) {
      byte = Fixed(1);
      value |= (byte & 0x7F) << shift;
    }
    return is_signed && shift < 64 && (byte & 0x40) != 0 ? value | ~uint64_t{0} << shift : value;
  }

  std::string_view String() {
    const std::string_view text = Take(bytes_.find('\0'));
    Take(1);
    return text;
  }

 private:
  std::string_view bytes_;
};

enum DwarfOpcode : uint8_t {
  kExtended = 0,
  kCopy = 1,
  kAdvancePc = 2,
  kAdvanceLine = 3,
  kSetFile = 4,
  kConstAddPc = 8,
  kFixedAdvancePc = 9,
};
enum DwarfExtendedOpcode : uint8_t { kEndSequence = 1, kSetAddress = 2 };

// Returns one flag per file number.
std::vector<bool> ReadAuthorFiles(DwarfReader& header) {
  std::vector<bool> relative_directories = {true};
  for (auto name = header.String(); !name.empty(); name = header.String())
    relative_directories.push_back(name[0] != '/');
  std::vector<bool> files = {false};
  for (auto name = header.String(); !name.empty(); name = header.String()) {
    const uint64_t directory = header.Leb128();
    header.Leb128();  // This is the time of the last modification.
    header.Leb128();  // This is the size.
    files.push_back(name[0] != '/' && name[0] != '<' && directory < relative_directories.size() &&
                    relative_directories[directory]);
  }
  return files;
}

void ReadLineUnit(DwarfReader unit, std::vector<LineRange>& ranges) {
  const uint64_t version = unit.Fixed(2);
  if (version < 2 || version > 4) return;
  DwarfReader header(unit.Take(unit.Fixed(4)));
  header.Take(version == 4 ? 3 : 2);  // These members are constant on x86-64, or unused here.
  const auto line_base = static_cast<int8_t>(header.Fixed(1));
  const uint64_t line_range = header.Fixed(1), opcode_base = header.Fixed(1);
  const std::string_view operand_counts = header.Take(opcode_base - 1);
  if (line_range == 0 || operand_counts.size() != opcode_base - 1) return;
  const std::vector<bool> author_files = ReadAuthorFiles(header);

  struct Row {
    uint64_t address = 0, file = 1, line = 1;
  };
  Row row, previous{.file = 0};
  const auto emit = [&] {
    if (previous.file < author_files.size() && author_files[previous.file] &&
        previous.address < row.address)
      ranges.push_back({previous.address, row.address, static_cast<uint32_t>(previous.line)});
    previous = row;
  };
  while (!unit.AtEnd()) {
    const uint64_t opcode = unit.Fixed(1);
    if (opcode >= opcode_base) {
      row.address += (opcode - opcode_base) / line_range;
      row.line += line_base + (opcode - opcode_base) % line_range;
      emit();
      continue;
    }
    switch (opcode) {
      case kExtended: {
        DwarfReader extended(unit.Take(unit.Leb128()));
        const uint64_t kind = extended.Fixed(1);
        if (kind == kSetAddress) row.address = extended.Fixed(8);
        if (kind != kEndSequence) break;
        emit();
        row = {};
        previous.file = 0;
        break;
      }
      case kCopy: emit(); break;
      case kAdvancePc: row.address += unit.Leb128(); break;
      case kAdvanceLine: row.line += unit.Leb128(true); break;
      case kSetFile: row.file = unit.Leb128(); break;
      case kConstAddPc: row.address += (255 - opcode_base) / line_range; break;
      case kFixedAdvancePc: row.address += unit.Fixed(2); break;
      default:
        for (int i = 0; i < operand_counts[opcode - 1]; ++i) unit.Leb128();
    }
  }
}

}  // namespace

std::vector<LineRange> AuthorLines(std::string_view section) {
  std::vector<LineRange> ranges;
  for (DwarfReader units(section); !units.AtEnd();)
    ReadLineUnit(DwarfReader(units.Take(units.Fixed(4))), ranges);
  return ranges;
}

}  // namespace warpsmith::recorder
