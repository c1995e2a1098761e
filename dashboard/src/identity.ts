// The signed-in user, and what the gateway permits that user to do. The gateway enforces the rules, and the page only hides what it would refuse.

// `GET /v1/identity` returns this record.
export interface Identity {
  name: string;
  role: string;
  tenant: string; // It is empty unless the identity is bound to a tenant.
}

export type Action = "submit" | "cancel" | "change_workers";

export function may(identity: Identity | undefined, action: Action): boolean {
  const isOperator = identity?.role === "operator";
  if (action === "change_workers") return isOperator && !identity.tenant;
  return isOperator || identity?.role === "submitter";
}

// Returns whether the user may pause the run, or resume it if it is paused. A bound identity owns all runs that it sees.
export function mayPause(identity: Identity | undefined, run: { owner: string; paused_by_operator: boolean }): boolean {
  if (identity?.role !== "submitter") return identity?.role === "operator";
  return !run.paused_by_operator && (identity.tenant !== "" || identity.name === run.owner);
}
