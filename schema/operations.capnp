# The tenants' quotas, and the warnings about a cluster's safeguards.
@0xe3b7a91c5d2f6048;

using Cxx = import "/capnp/c++.capnp";
using Record = import "record.capnp";
using import "run.capnp".Priority;
$Cxx.namespace("warpsmith::wire");

const noLimit :Int64 = 1000000000000;
# Of a quota: as good as none.

struct Quota {
  # What a tenant has of the cluster.
  weight @0 :UInt32 = 1;  # its share beside other tenants
  minimum @1 :Int64;  # jobs at once: below it, it is served first
  cap @2 :Int64 = 1000000000000;  # jobs at once: never more
  evaluations @3 :Int64 = 1000000000000;  # that it may still begin
  maxPriority @4 :List(Priority) $Record.optional;  # Work of a higher class is served in this one.
}

struct SetQuota {
  # An operator's: what is left out stays as it is.
  tenant @0 :Text;
  weight @1 :List(UInt32) $Record.optional;
  minimum @2 :List(Int64) $Record.optional;
  cap @3 :List(Int64) $Record.optional;
  evaluations @4 :List(Int64) $Record.optional;
  maxPriority @5 :List(Priority) $Record.optional;  # `high` removes the limit.
}

struct TenantStatus {
  name @0 :Text;
  quota @1 :Quota;
  jobsLeased @2 :Int64;
  gpuHours @3 :Float64;  # The tenant's accepted evaluations have occupied GPUs for this long.
}

enum Safeguard {
  uploads @0;  # of backups, episodes and checkpoints to object storage
  backupAge @1;
  standby @2;
}

struct SafeguardWarning {
  # A protection against data loss or downtime is failing, although work goes on.
  safeguard @0 :Safeguard;
  problem @1 :Text;
  cause @2 :Text;  # This is the storage's own error. A client that is bound to a tenant does not get it.
  remedy @3 :Text;
}
