#include "coordinator/shell/memory_store.h"

#include "common/wire/codec.h"

namespace warpsmith {
namespace {

class MemoryReader : public StreamReader {
 public:
  explicit MemoryReader(MemoryStore* store) : store_(store) {}
  Result<std::vector<StreamEntry>> Read(const StreamPart& part) override {
    return store_->ReadStream(part);
  }

 private:
  MemoryStore* store_;
};

}  // namespace

Result<Snapshot> MemoryStore::BeginEpoch() {
  std::lock_guard lock(mutex_);
  return image_.BeginEpoch();
}

void MemoryStore::Start(StoreListener listener) { listener_ = std::move(listener); }

void MemoryStore::Write(StoreRecords batch) {
  {
    std::lock_guard lock(mutex_);
    image_.Apply(batch.records);
  }
  listener_.stored(Stored{batch.batch});
}

void MemoryStore::Query(QueryStore query) {
  ClientAnswer answer{query.call.id, {}};
  {
    std::lock_guard lock(mutex_);
    answer.reply = image_.Query(query);
  }
  listener_.answered(query.client, std::move(answer));
}

void MemoryStore::Read(ReadSteps query) {
  StepsPage page;
  {
    std::lock_guard lock(mutex_);
    page = image_.Steps(query.ask, kMaxSteps);
  }
  listener_.read(query.reader, std::move(page));
}

void MemoryStore::LoadArchive(ReadArchive read) {
  ArchiveGiven archive{read.job, {}};
  {
    const std::lock_guard lock(mutex_);
    archive.kernels = image_.Archive(read.query);
  }
  listener_.archive(read.worker, std::move(archive));
}

Result<std::unique_ptr<StreamReader>> MemoryStore::OpenReader() {
  return std::make_unique<MemoryReader>(this);
}

std::vector<StreamEntry> MemoryStore::ReadStream(const StreamPart& part) {
  std::lock_guard lock(mutex_);
  std::vector<StreamEntry> entries;
  for (TrajectoryAccepted& stored : image_.Stream(part.run, part.from, part.limit)) {
    entries.push_back({*stored.publish_seq, Encode(stored.trajectory)});
  }
  return entries;
}

}  // namespace warpsmith
