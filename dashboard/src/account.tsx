// Shows who is signed in, and gives that identity to the pages.
import { type ComponentChildren, createContext } from "preact";
import { useContext } from "preact/hooks";
import { hasToken, setToken } from "./api";
import { type Action, type Identity, may } from "./identity";
import { Loading } from "./parts";
import type { TenantStatus } from "./records";
import { quotaText } from "./tenants";

// It is undefined in an offline report, and until the gateway has responded.
export const SignedIn = createContext<Identity | undefined>(undefined);

export const useMay = (action: Action): boolean => may(useContext(SignedIn), action);

// Shows a form only to a user who may submit. `action` starts the sentence that other users read.
export function ForSubmitters({ action, children }: { action: string; children: ComponentChildren }) {
  const identity = useContext(SignedIn);
  if (may(identity, "submit")) return <>{children}</>;
  if (!identity)
    return (
      <p class="empty">
        <Loading />
      </p>
    );
  return (
    <p class="note">
      {action} needs the role submitter or operator, and yours is {identity.role}.
    </p>
  );
}

export function Account({ identity, tenants }: { identity: Identity; tenants?: TenantStatus[] }) {
  const { name, role, tenant } = identity;
  const quota = tenant && tenants && quotaText(tenants.find((one) => one.name === tenant)?.quota);
  return (
    <span class="account" role="group" aria-label="Account">
      <span>
        {name} <span class="soft">{[role, tenant && `tenant ${tenant}`, quota].filter(Boolean).map((part) => `· ${part}`).join(" ")}</span>
      </span>
      {hasToken() && <button onClick={() => setToken("")}>Sign out</button>}
    </span>
  );
}
