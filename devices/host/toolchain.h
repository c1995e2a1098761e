// The g++ and the linker of this machine, and what they need to run: their sandbox holds that and
// nothing else. Thread-safe.
#pragma once

#include <filesystem>
#include <initializer_list>
#include <string>
#include <string_view>
#include <vector>

namespace warpsmith {

// The first of these on the PATH that is the program itself; empty: none. A compiler's cache
// (ccache and its kin) is passed over: it wants a home and its own files, and candidates differ.
std::string FindProgram(std::initializer_list<const char*> names);

struct Toolchain {
  std::string gxx = FindProgram({"g++", "c++"});
  std::string linker = FindProgram({"mold", "ld"});  // gold lists folders, which nobody may there
};

// These two, the programs that they start, `others`, and every shared library that any of them
// needs, as the loader finds it now.
std::vector<std::filesystem::path> FilesOf(const Toolchain& toolchain,
                                           const std::vector<std::filesystem::path>& others);

// This is the path of runtime/gcc_plugin.cc's library in the host device's share folder.
constexpr const char* kGccPlugin = "runtime/gcc_plugin.so";

// Returns whether g++ loads the plugin, which only the g++ that built it does. The answer is
// cached.
[[nodiscard]] bool TakesPlugin(const std::string& gxx, const std::filesystem::path& plugin,
                               bool own_group = true);

// Returns the highest of "x86-64-v4", "x86-64-v3" and "x86-64" that this CPU supports. A candidate
// runs where it is compiled, so it uses this level. Without contraction, every level gives the same
// results.
[[nodiscard]] std::string_view HostInstructionSet();

// Returns the g++ flags that select this level and its full vector width.
[[nodiscard]] std::vector<std::string> HostVectorFlags();

// "g++ 12.2.0, x86-64-v3": two machines that say the same make the same of a text. Asks g++, which
// takes some milliseconds.
std::string HostToolkit();

}  // namespace warpsmith
