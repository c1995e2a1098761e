# Adds the keys that the cluster's Secret lacks. It never replaces one, but it rewrites the rules for single sign-on and
# revokes the tokens that it made for a removed tenant. If a forced upgrade has emptied the Secret, it restores the saved copy.
# With ACTION=save, it only updates that copy.
api() { curl -sS --cacert /account/ca.crt -H "Authorization: Bearer $(cat /account/token)" "$@"; }
ask() { api --fail-with-body "$@" "$SECRET"; }
field() { printf %s "$1" | grep -o "\"$2\": *\"[^\"]*\"" | cut -d'"' -f4; }
has() { printf %s "$present" | grep -q "\"$1\":"; }
# The version makes the patch fail if the Secret has changed since it was read. The container then starts again.
patch() {
  printf '{"metadata":{"resourceVersion":"%s"},"data":{%s}}' "$(field "$present" resourceVersion)" "$1" >/work/patch
  ask -X PATCH -H 'Content-Type: application/merge-patch+json' -d @/work/patch -o /dev/null
}
entries() { tr -d ' \n' | sed 's/.*"data":{\([^}]*\)}.*/\1/'; }
present=$(ask)
if [ "$ACTION" = save ]; then
  has peers.toml || exit 0
  printf '[{"op":"add","path":"/data","value":{%s}}]' "$(printf %s "$present" | entries)" >/work/patch
  status=$(api -X PATCH -H 'Content-Type: application/json-patch+json' -d @/work/patch -o /dev/null -w '%{http_code}' "$SECRET-saved")
  echo "$SECRET-saved: status $status"
  [ "$status" = 200 ] || [ "$status" = 404 ]  # Only an upgrade creates the copy.
  exit
fi
if ! has peers.toml; then
  status=$(api -o /work/saved -w '%{http_code}' "$SECRET-saved")
  case $status in
    200)
      patch "$(entries </work/saved)"
      present=$(ask)
      echo "$SECRET: restored from the saved copy" ;;
    404) ;;
    *) echo "$SECRET-saved: status $status" >&2; exit 1 ;;
  esac
fi
rm -rf /work/keys
if has peers.toml; then
  mkdir /work/keys
  cd /work/keys
else
  warpsmith keys create /work/keys
  cd /work/keys
  printf 'reader reader %s\nsubmitter submitter %s tenant=default\noperator operator %s\n' \
    "$(openssl rand -hex 24)" "$(openssl rand -hex 24)" "$(openssl rand -hex 24)" >tokens
  awk '$1 == "reader" {printf $3}' tokens >metrics-token  # for Prometheus, which takes nothing but the token
  openssl rand -hex 24 | tr -d '\n' >redis-password
fi
has tls.crt || openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 3650 -keyout tls.key -out tls.crt \
  -subj "/CN=$GATEWAY" -addext "subjectAltName=$GATEWAY_NAMES" 2>/dev/null
old_tokens=$(field "$present" tokens | base64 -d)
if [ -n "$old_tokens" ]; then printf '%s\n' "$old_tokens" | sed '/^oidc /d' >tokens; else touch tokens; fi
# The entry `tenants` holds the last Job's list, so that a tenant which the operator added by hand keeps its tokens.
old_tenants=$(field "$present" tenants | base64 -d)
for tenant in $old_tenants; do
  case " $TENANTS " in *" $tenant "*) continue ;; esac
  awk -v tenant="$tenant" '$2 != tenant "-" $1 || $4 != "tenant=" tenant' tokens >/work/tokens
  mv /work/tokens tokens
done
[ "$TENANTS" = "$old_tenants" ] || echo "$TENANTS" >tenants
for tenant in $TENANTS; do
  awk -v bound="tenant=$tenant" '$4 == bound {found = 1} END {exit !found}' tokens ||
    for role in reader submitter; do echo "$role $tenant-$role $(openssl rand -hex 24) tenant=$tenant"; done >>tokens
done
printf '%s\n' "$RULES" | sed -n 's/^./oidc &/p' >>tokens
[ "$(cat tokens)" != "$old_tokens" ] || rm tokens
has redis.crt || openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 3650 -keyout redis.key -out redis.crt \
  -subj /CN=redis -addext "subjectAltName=DNS:$REDIS" 2>/dev/null
for file in model-key model-admin-key trainer-token; do has $file || openssl rand -hex 24 | tr -d '\n' >$file; done
if [ -z "$(ls)" ]; then echo "$SECRET has keys: nothing to do"; exit; fi
patch "$(for file in *; do printf ',"%s":"%s"' "$file" "$(base64 -w0 "$file")"; done | cut -c2-)"
echo "$SECRET: made"
