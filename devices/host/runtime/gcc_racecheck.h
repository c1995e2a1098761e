// Reports each access that may touch shared memory, each atomic and each fence to racecheck.cc.
// Only the executable that checks for races is compiled with this pass.
#pragma once

void RegisterRacecheck(const char* plugin);
