// The half of g++'s plugin that makes a candidate preemptible (preemption.h).
#pragma once

void RegisterPreemptionPoints(const char* plugin);
