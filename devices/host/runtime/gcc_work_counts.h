// Builds the executable of a profile. After all optimizations, each basic block gets code that adds
// its arithmetic and its memory accesses to warpsmith_work (protocol.h: WorkCounter). The counts
// therefore describe the same instructions that the timed executable runs.
//
// The object also gets a string warpsmith_why_scalar_INDEX for each kernel that is not vectorized
// across threads.
#pragma once

#include <string>

union tree_node;

void RegisterWorkCounts(const char* plugin);

// `function` is a member of the kernel's warpsmith_entry (shim/entry.h) in both calls.
void NoteKernelIndex(tree_node* function, const char* index);
// The first reason for a kernel counts.
void NoteWhyScalar(tree_node* function, const std::string& why);
