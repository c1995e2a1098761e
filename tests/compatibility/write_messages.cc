// Writes the golden messages of a new release into the folder named by its only argument.
//
// The program draws random records of each kind and keeps a small subset that covers the schemas:
// every union alternative, every enumerant, and every field with a value other than its default.
#include <capnp/compat/json.h>
#include <capnp/dynamic.h>
#include <capnp/message.h>
#include <capnp/serialize.h>

#include <algorithm>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <limits>
#include <set>
#include <string>
#include <vector>

#include "common/base/check.h"
#include "common/base/random.h"
#include "common/wire/codec.h"
#include "common/wire/filled.h"
#include "tests/compatibility/message_kinds.h"

namespace warpsmith {
namespace {

using capnp::DynamicValue;
using Features = std::set<std::string>;

constexpr uint64_t kSamplesPerKind = 3000;
constexpr size_t kMinRecordsPerKind = 2;

struct Sample {
  std::string bytes;
  std::string json;
  Features features;
};

std::string FeatureName(capnp::Schema owner, capnp::Text::Reader member) {
  return kj::str(owner.getProto().getDisplayName(), ".", member).cStr();
}

template <typename Proto>
bool IsRetired(Proto proto) {
  constexpr uint64_t kRetired = 0xbafcbecad8e97ba1;  // This is the id in schema/record.capnp.
  for (const auto annotation : proto.getAnnotations())
    if (annotation.getId() == kRetired) return true;
  return false;
}

// Adds every field and enumerant that a value of this type can contain. A Void field only pads
// a union and is never sent.
void AddRequired(capnp::Type type, Features& features) {
  if (type.isList()) {
    AddRequired(type.asList().getElementType(), features);
  } else if (type.isEnum()) {
    for (const auto enumerant : type.asEnum().getEnumerants())
      if (!IsRetired(enumerant.getProto()))
        features.insert(FeatureName(type.asEnum(), enumerant.getProto().getName()));
  } else if (type.isStruct()) {
    for (const auto field : type.asStruct().getFields())
      if (!IsRetired(field.getProto()) && !field.getType().isVoid() &&
          features.insert(FeatureName(type.asStruct(), field.getProto().getName())).second)
        AddRequired(field.getType(), features);
  }
}

// Adds the enumerants, the union alternatives and the non-default fields of this value.
void AddCovered(const DynamicValue::Reader& value, Features& features) {
  if (value.getType() == DynamicValue::LIST) {
    for (const auto element : value.as<capnp::DynamicList>()) AddCovered(element, features);
  } else if (value.getType() == DynamicValue::ENUM) {
    const auto word = value.as<capnp::DynamicEnum>();
    const auto enumerants = word.getSchema().getEnumerants();
    // Critical fields set the high bits of a small enum (schema/record.capnp).
    const unsigned index = word.getRaw() > 0x7fU ? word.getRaw() & 0xfU : word.getRaw();
    if (index >= enumerants.size()) return;
    features.insert(FeatureName(word.getSchema(), enumerants[index].getProto().getName()));
  } else if (value.getType() == DynamicValue::STRUCT) {
    const auto record = value.as<capnp::DynamicStruct>();
    for (const auto field : record.getSchema().getFields()) {
      if (!record.has(field)) continue;
      const auto member = record.get(field);
      const bool in_union =
          field.getProto().getDiscriminantValue() != capnp::schema::Field::NO_DISCRIMINANT;
      const bool empty = field.getType().isList() && member.as<capnp::DynamicList>().size() == 0;
      if (in_union || (!empty && record.has(field, capnp::HasMode::NON_DEFAULT)))
        features.insert(FeatureName(record.getSchema(), field.getProto().getName()));
      AddCovered(member, features);
    }
  }
}

// Replaces the random bytes of each text with valid UTF-8, which JSON requires, and some floats
// with edge cases. `parent` is a struct or a list, and `key` is a field or an index.
template <typename Parent, typename Key>
void Adjust(Parent parent, Key key, DynamicValue::Builder value, Random& random);

void AdjustFields(capnp::DynamicStruct::Builder record, Random& random) {
  for (const auto field : record.getSchema().getFields())
    if (record.has(field)) Adjust(record, field, record.get(field), random);
}

template <typename Parent, typename Key>
void Adjust(Parent parent, Key key, DynamicValue::Builder value, Random& random) {
  if (value.getType() == DynamicValue::STRUCT) {
    AdjustFields(value.as<capnp::DynamicStruct>(), random);
  } else if (value.getType() == DynamicValue::LIST) {
    auto list = value.as<capnp::DynamicList>();
    for (unsigned i = 0; i < list.size(); ++i) Adjust(list, i, list[i], random);
  } else if (value.getType() == DynamicValue::TEXT) {
    constexpr const char* kLetters[] = {"a", "b", "Z", "7", " ", "\"", "\\", "\n", "ü", "€"};
    std::string text;
    for (uint64_t i = 1 + random.Below(5); i > 0; --i)
      text += kLetters[random.Below(std::size(kLetters))];
    parent.set(key, capnp::Text::Reader(text.c_str()));
  } else if (value.getType() == DynamicValue::FLOAT && random.Chance(0.2)) {
    using Limits = std::numeric_limits<double>;
    constexpr double kEdges[] = {Limits::infinity(), -Limits::infinity(), Limits::quiet_NaN(),
                                 -0.0};
    parent.set(key, kEdges[random.Below(std::size(kEdges))]);
  }
}

template <typename Struct>
void Load(const std::string& bytes, capnp::MallocMessageBuilder& message) {
  auto words = kj::heapArray<capnp::word>((bytes.size() - kHeaderBytes) / sizeof(capnp::word));
  std::memcpy(words.begin(), bytes.data() + kHeaderBytes, words.asBytes().size());
  capnp::FlatArrayMessageReader reader(words);
  message.setRoot(reader.getRoot<Struct>());
}

template <typename Message>
std::vector<Sample> DrawSamples() {
  using Struct = typename Kind<Message>::Struct;
  std::vector<Sample> samples;
  for (uint64_t seed = 0; seed < kSamplesPerKind; ++seed) {
    const std::string drawn = Encode(Filler(seed).Make<Message>());
    capnp::MallocMessageBuilder adjusted;
    Load<Struct>(drawn, adjusted);
    Random random(seed);
    AdjustFields(adjusted.getRoot<Struct>(), random);
    const auto words = capnp::messageToFlatArray(adjusted);
    const auto message =
        Decode<Message>(drawn.substr(0, kHeaderBytes) +
                        std::string(words.asChars().begin(), words.asChars().end()));
    if (!message) continue;  // The new texts can give a map the same key twice.

    // The golden bytes come from the release's own encoder.
    Sample sample{.bytes = Encode(*message)};
    capnp::MallocMessageBuilder encoded;
    Load<Struct>(sample.bytes, encoded);
    const capnp::DynamicStruct::Reader root = encoded.getRoot<Struct>().asReader();
    sample.json = capnp::JsonCodec().encode(root, root.getSchema()).cStr();
    AddCovered(root, sample.features);
    samples.push_back(std::move(sample));
  }
  return samples;
}

// Writes the samples that cover the most missing features per byte, and removes those features.
void WriteCover(std::vector<Sample> samples, const std::string& stem, Features& missing) {
  std::ofstream records(stem + ".records", std::ios::binary);
  std::ofstream lines(stem + ".json");
  const auto gain = [&](const Sample& sample) {
    const auto is_missing = [&](const std::string& name) { return missing.contains(name); };
    return static_cast<double>(std::ranges::count_if(sample.features, is_missing)) /
           static_cast<double>(sample.bytes.size());
  };
  for (size_t written = 0; !samples.empty(); ++written) {
    const Sample best = std::ranges::max(samples, {}, gain);
    if (gain(best) == 0 && written >= kMinRecordsPerKind) break;
    const auto length = static_cast<uint32_t>(best.bytes.size());
    records.write(reinterpret_cast<const char*>(&length), sizeof length) << best.bytes;
    lines << best.json << '\n';
    for (const std::string& name : best.features) missing.erase(name);
    std::erase_if(samples, [&](const Sample& sample) { return sample.json == best.json; });
  }
  CHECK(records.flush() && lines.flush(), "The files of " + stem + " cannot be written.");
}

template <typename... Messages>
struct Writer {
  // Returns the features that no written record covers.
  static Features Write(const std::filesystem::path& folder) {
    Features missing;
    (AddRequired(capnp::Schema::from<typename Kind<Messages>::Struct>(), missing), ...);
    (WriteCover(DrawSamples<Messages>(), folder / Kind<Messages>::kName, missing), ...);
    return missing;
  }
};

}  // namespace
}  // namespace warpsmith

int main(int argc, char** argv) {
  if (argc != 2 || !std::filesystem::create_directories(argv[1])) {
    std::cerr << "Usage: write_golden_messages FOLDER. The folder must not exist yet.\n";
    return 2;
  }
  const auto missing = warpsmith::AllKinds<warpsmith::Writer>::Write(argv[1]);
  for (const std::string& name : missing) std::cerr << "No record covers " << name << ".\n";
  return missing.empty() ? 0 : 1;
}
