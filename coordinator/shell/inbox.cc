#include "coordinator/shell/inbox.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace warpsmith {

void CoordinatorInbox::Post(Event event) {
  {
    const std::scoped_lock lock(mutex_);
    mail_.events.push_back(std::move(event));
  }
  came_.notify_one();
}

void CoordinatorInbox::Post(Effect answer) {
  {
    const std::scoped_lock lock(mutex_);
    mail_.answers.push_back(std::move(answer));
  }
  came_.notify_one();
}

void CoordinatorInbox::PostRound(std::vector<Event>& round) {
  {
    std::unique_lock lock(mutex_);
    taken_.wait(lock, [&] { return closed_ || !holds_round_; });
    holds_round_ = true;
    if (mail_.events.empty())
      mail_.events.swap(round);
    else
      std::ranges::move(round, std::back_inserter(mail_.events));
  }
  came_.notify_one();
  round.clear();
}

void CoordinatorInbox::Take(Mail& mail, Duration patience) {
  {
    std::unique_lock lock(mutex_);
    came_.wait_for(lock, patience,
                   [&] { return closed_ || !mail_.events.empty() || !mail_.answers.empty(); });
    std::swap(mail, mail_);
    holds_round_ = false;
  }
  taken_.notify_one();
}

void CoordinatorInbox::Close() {
  {
    const std::scoped_lock lock(mutex_);
    closed_ = true;
  }
  came_.notify_all();
  taken_.notify_all();
}

StoreListener CoordinatorInbox::ListenToStore() {
  return {[this](Stored stored) { Post(stored); },
          [this](StoreHealth health) { Post(std::move(health)); },
          [this](const ClientId& client, ClientAnswer answer) {
            if (client.value().empty())
              Post(StoreAnswered{std::move(answer)});
            else
              Post(AnswerClient{client, std::move(answer)});
          },
          [this](const StepsReader& reader, StepsPage page) {
            if (const auto* worker = std::get_if<WorkerId>(&reader))
              Post(SendWorker{*worker, std::move(page)});
            else
              Post(SendLearner{std::get<std::string>(reader), std::move(page)});
          },
          [this](const WorkerId& worker, ArchiveGiven archive) {
            Post(SendWorker{worker, std::move(archive)});
          }};
}

std::function<void(RedisHealth)> CoordinatorInbox::ListenToPublisher() {
  return [this](RedisHealth health) { Post(std::move(health)); };
}

}  // namespace warpsmith
