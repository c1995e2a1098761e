// Turns what host code does to its process into a Recording.
#pragma once

namespace warpsmith::recorder {

// Captures the standard streams, and handles faults, abort(), exit() and uncaught exceptions.
void InstallProcessHooks();

}  // namespace warpsmith::recorder
