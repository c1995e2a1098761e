// A key is a SHA-256 of the source, the device kind, the architecture, the toolkit's version and
// Warpsmith's compiler. Binaries, compile errors and rejections are kept on disk, exceeded limits
// only in memory, and infrastructure failures nowhere. Entries are files that are renamed into
// place, so sharing the folder needs no locks, and a corrupt entry costs one miss.
#include "evaluator/shell/compile_cache.h"

#include "common/runtime/log.h"
#include "common/wire/known.h"
#include "schema/child.h"

namespace warpsmith {
namespace {

constexpr size_t kEntryBytes = 1024;  // what the bookkeeping of one takes, generously

size_t SizeOf(const SharedCompileResult& result) {
  if (const auto* compiled = std::get_if<std::shared_ptr<const CompiledCandidate>>(&result)) {
    size_t bytes = (*compiled)->binary.size() + (*compiled)->host_code.size() +
                   (*compiled)->device_source.size();
    for (const std::string& module : (*compiled)->modules) bytes += module.size();
    return kEntryBytes + bytes + (*compiled)->log.size();
  }
  return kEntryBytes + Describe(std::get<Outcome>(result)).size();
}

bool FollowsFromTheText(const SharedCompileResult& result) {
  const auto* outcome = std::get_if<Outcome>(&result);
  return !outcome || std::holds_alternative<CompileError>(*outcome) ||
         std::holds_alternative<Rejected>(*outcome);
}

// A file holds a compiler's reply.
std::string ToBytes(const SharedCompileResult& result) {
  CompileReply reply;
  if (const auto* compiled = std::get_if<std::shared_ptr<const CompiledCandidate>>(&result)) {
    reply.result = **compiled;
  } else {
    reply.result = std::get<Outcome>(result);
  }
  return Encode(reply);
}

std::optional<SharedCompileResult> FromBytes(std::string_view bytes) {
  Result<CompileReply> reply = DecodeKnown<CompileReply>(bytes);
  if (!reply) return std::nullopt;
  if (auto* outcome = std::get_if<Outcome>(&reply->result)) return std::move(*outcome);
  return std::make_shared<const CompiledCandidate>(
      std::get<CompiledCandidate>(std::move(reply->result)));
}

}  // namespace

std::optional<SharedCompileResult> CompileCache::Find(const std::string& key) {
  std::optional<SharedCompileResult> result = memory_.Find(key);
  if (result || !files_) return result;
  if (const std::optional<std::string> bytes = files_->Find(key)) result = FromBytes(*bytes);
  if (result) AddToMemory(key, *result);
  return result;
}

void CompileCache::Add(const std::string& key, SharedCompileResult result) {
  if (files_) AddToFiles(key, result);
  AddToMemory(key, std::move(result));
}

void CompileCache::AddToFiles(const std::string& key, const SharedCompileResult& result) {
  if (!FollowsFromTheText(result)) return files_->Remove(key);
  const Status added = files_->Add(key, ToBytes(result));
  if (cannot_write_.exchange(!added) || added) return;
  LogWarn("compilation_not_kept", {{"why", added.error().message}});
}

void CompileCache::AddToMemory(const std::string& key, SharedCompileResult result) {
  const size_t bytes = SizeOf(result);
  memory_.Add(key, std::move(result), bytes);
}

}  // namespace warpsmith
