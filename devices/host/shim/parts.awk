# Which header of the shim declares a name first, from what g++ -E -dD makes of parts.h: "name
# header" a line, for what is not in place before every text. Only names outside of all brackets are
# declared.
BEGIN {
  split("static_assert decltype noexcept alignas sizeof __attribute__ defined if for while", words, " ")
  for (i in words) seen[words[i]] = 1
}
function declares(name) {
  if (name == "" || name in seen) return
  seen[name] = 1
  if (part) print name, header
}
/^# [0-9]+ "/ {
  header = $3
  gsub(/^.*\/|"/, "", header)
  part = header ~ /^(complex|constants|fp8|integers|rounding|special|halves|atomics|groups|vectors)\.h$/ ||
         header ~ /^vector_(powers|trigonometry)\.h$/
  next
}
/^#define / {
  name = $2
  sub(/\(.*/, "", name)
  declares(name)
  next
}
/^#/ { next }
{
  line = $0
  while (match(line, /[A-Za-z_][A-Za-z_0-9]*|[(){}]/)) {
    token = substr(line, RSTART, RLENGTH)
    line = substr(line, RSTART + RLENGTH)
    if (token == "(" && braces == 0 && parens == 0) declares(last)
    if (braces == 0 && (last == "namespace" || last == "struct" || last == "using")) declares(token)
    # The name in `struct __attribute__((aligned(32))) name {` follows the attribute.
    if (last == "struct") attributed = token == "__attribute__" && braces == 0
    if (attributed && last == ")" && parens == 0) {
      declares(token)
      attributed = 0
    }
    if (token == "(") ++parens
    if (token == ")") --parens
    if (token == "{") ++braces
    if (token == "}") --braces
    last = token
  }
}
