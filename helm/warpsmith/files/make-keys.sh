# Adds the keys that the cluster's Secret lacks. It never replaces one, but it rewrites the rules for single sign-on.
ask() { curl --fail-with-body -sS --cacert /account/ca.crt -H "Authorization: Bearer $(cat /account/token)" "$@" "$SECRET"; }
present=$(ask)
has() { printf %s "$present" | grep -q "\"$1\":"; }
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
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 3650 -keyout tls.key -out tls.crt \
    -subj "/CN=$GATEWAY" -addext "subjectAltName=DNS:$GATEWAY,DNS:$GATEWAY.$NAMESPACE.svc,DNS:localhost" 2>/dev/null
fi
old_tokens=$(printf %s "$present" | grep -o '"tokens": *"[^"]*"' | cut -d'"' -f4 | base64 -d)
if [ -n "$old_tokens" ]; then printf '%s\n' "$old_tokens" | sed '/^oidc /d' >tokens; else touch tokens; fi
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
for file in *; do printf ',"%s":"%s"' "$file" "$(base64 -w0 "$file")"; done | sed 's/^,\(.*\)/{"data":{\1}}/' >/work/patch
ask -X PATCH -H 'Content-Type: application/merge-patch+json' -d @/work/patch -o /dev/null
echo "$SECRET: made"
