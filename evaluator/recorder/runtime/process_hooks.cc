#include "evaluator/recorder/runtime/process_hooks.h"

#include <signal.h>

#include <cstdio>
#include <cstdlib>
#include <exception>
#include <iostream>
#include <streambuf>
#include <string>

#include "evaluator/recorder/runtime/recorded_case.h"

namespace warpsmith::recorder {
namespace {

// An error's message quotes at most this much of the last line that host code printed.
constexpr size_t kQuotedBytes = 400;
char last_line[kQuotedBytes];
size_t last_line_bytes = 0;
bool last_line_ended = false;

ssize_t Capture(void*, const char* text, size_t bytes) {
  warpsmith_print(text, bytes);
  for (const char letter : std::string_view(text, bytes)) {
    if (letter != '\n' && last_line_ended) last_line_bytes = 0;
    last_line_ended = letter == '\n';
    if (!last_line_ended && last_line_bytes < kQuotedBytes) last_line[last_line_bytes++] = letter;
  }
  return static_cast<ssize_t>(bytes);
}

class CapturingBuffer : public std::streambuf {
 protected:
  std::streamsize xsputn(const char* text, std::streamsize bytes) override {
    return Capture(nullptr, text, static_cast<size_t>(bytes));
  }
  int_type overflow(int_type letter) override {
    const char byte = traits_type::to_char_type(letter);
    if (letter != traits_type::eof()) Capture(nullptr, &byte, 1);
    return traits_type::not_eof(letter);
  }
};

void CaptureStandardStreams() {
  // A later sync_with_stdio(false) would replace the buffers, but only its first call has an
  // effect.
  const std::ios_base::Init streams;
  std::ios_base::sync_with_stdio(false);
  auto* const buffer = new CapturingBuffer;
  for (std::ostream* stream : {&std::cout, &std::cerr, &std::clog}) stream->rdbuf(buffer);
  if (FILE* const file = fopencookie(nullptr, "w", {.write = Capture})) {
    setvbuf(file, nullptr, _IONBF, 0);
    stdout = stderr = file;
  }
}

[[noreturn]] void FailAfterOutput(const std::string& what) {
  if (last_line_bytes == 0) FailCase(what);
  FailCase(what + " after it printed \"" + std::string(last_line, last_line_bytes) + "\"");
}

void OnSignal(int signal, siginfo_t* info, void*) {
  const uint64_t address = AddressOf(info->si_addr);
  if (signal == SIGABRT) FailAfterOutput("host code aborted");
  if (signal == SIGFPE) FailCase("host code divided an integer by zero");
  if (signal == SIGILL || signal == SIGTRAP) FailCase("host code executed an illegal instruction");
  if (IsDeviceAddress(address))
    RejectDeviceRead("dereferences a pointer to " + DescribeDeviceAddress(address),
                     RejectionKind::kMistake);
  FailCase(address < 4096 && info->si_code != SI_KERNEL
               ? "host code dereferenced a null pointer"
               : "host code accessed invalid memory or overflowed its stack");
}

void OnExit(int status, void*) {
  FailAfterOutput("host code called exit(" + std::to_string(status) + ")");
}

// Nothing catches the exception, so the stack still holds the line that threw it.
[[noreturn]] void OnTerminate() {
  try {
    if (const auto exception = std::current_exception()) std::rethrow_exception(exception);
  } catch (const std::exception& exception) {
    FailCase(std::string("host code threw an exception: ") + exception.what());
  } catch (...) {
    FailCase("host code threw an exception");
  }
  FailAfterOutput("host code called std::terminate");
}

}  // namespace

void InstallProcessHooks() {
  CaptureStandardStreams();
  std::set_terminate(OnTerminate);
  on_exit(OnExit, nullptr);

  // The handler has its own stack, so that it can report a stack overflow. It calls functions that
  // are not async-signal-safe; if one of them faults, the process dies without a Recording.
  static char handler_stack[256 << 10];
  const stack_t stack = {.ss_sp = handler_stack, .ss_flags = 0, .ss_size = sizeof handler_stack};
  sigaltstack(&stack, nullptr);
  struct sigaction action = {};
  action.sa_sigaction = OnSignal;
  action.sa_flags = SA_SIGINFO | SA_ONSTACK | SA_RESETHAND;
  for (const int signal : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP, SIGABRT})
    sigaction(signal, &action, nullptr);
}

}  // namespace warpsmith::recorder
