#include "devices/ttir/screen.h"

#include <algorithm>
#include <string>

#include "devices/ttir/lexer.h"
#include "devices/ttir/refusal.h"

namespace warpsmith::ttir {
namespace {

// Each list has a space before and after every entry.
constexpr std::string_view kDialects = " arith cf math scf tt ";
constexpr std::string_view kOtherNames =
    " gpu.barrier llvm.intr.assume llvm.loop_annotation ub.poison #llvm.loop_annotation "
    "#llvm.loop_licm !tt.ptr !tt.tensordesc ";
// Triton prints only these in MLIR's generic form, in which an operation's name is a string.
constexpr std::string_view kGenericOperations = " tt.map_elementwise tt.reduce tt.scan ";
constexpr std::string_view kRegisterInstructions =
    " .reg abs activemask add addc and bfe bfi bfind bmsk brev clz cnot copysign cos cvt div dp2a "
    "dp4a ex2 fma fns griddepcontrol lg2 lop3 mad mad24 madc match max min mov mul mul24 neg not "
    "or "
    "popc prmt rcp redux rem rsqrt sad selp set setp shf shfl shl shr sin slct sqrt sub subc szext "
    "tanh testp vote vset2 vset4 vadd2 vadd4 vsub2 vsub4 vmin2 vmin4 vmax2 vmax4 xor ";
constexpr std::string_view kIndexRegisters =
    " ctaid laneid lanemask_eq lanemask_ge lanemask_gt lanemask_le lanemask_lt nctaid nsmid ntid "
    "smid tid warpid ";
// PTX's clocks, counters and other special registers start with one of these, or are listed above.
constexpr std::string_view kOrdinaryRegisterStems = " b f fd h p r rd rs t tmp ";
constexpr std::string_view kNameCharacters =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_";
constexpr std::string_view kSpace = " \t\r\n";

bool Listed(std::string_view list, std::string_view name) {
  return name.find(' ') == std::string_view::npos &&
         list.find(" " + std::string(name) + " ") != std::string_view::npos;
}

bool ConsistsOf(std::string_view text, std::string_view characters) {
  return text.find_first_not_of(characters) == std::string_view::npos;
}

std::string_view After(std::string_view text, std::string_view skipped) {
  return text.substr(std::min(text.find_first_not_of(skipped), text.size()));
}

std::string_view LeadingName(std::string_view text) {
  return text.substr(0, text.find_first_not_of(kNameCharacters));
}

[[noreturn]] void ForbidAssembly(std::string_view what) {
  Forbidden("inline assembly may only compute in registers, but uses " + Quote(what));
}

void CheckPtxStatement(std::string_view statement) {
  statement = After(statement, " \t\r\n{}");
  if (statement.starts_with('@')) {
    statement = After(statement, "@!%$");
    statement = After(statement.substr(LeadingName(statement).size()), kSpace);
  }
  if (statement.empty()) return;
  const size_t dot = statement.starts_with('.') ? 1 : 0;
  const size_t length = dot + LeadingName(statement.substr(dot)).size();
  if (!Listed(kRegisterInstructions, statement.substr(0, length)))
    ForbidAssembly(statement.substr(0, statement.find_first_of(kSpace)));
  for (size_t at = length; at < statement.size(); ++at) {
    const char c = statement[at];
    if (c == '%') {
      const std::string_view name = LeadingName(statement.substr(at + 1));
      const std::string_view stem = name.substr(0, name.find_last_not_of("0123456789") + 1);
      if (!Listed(kIndexRegisters, name) && !Listed(kOrdinaryRegisterStems, stem))
        ForbidAssembly(statement.substr(at, name.size() + 1));
    } else if (!ConsistsOf({&c, 1}, kNameCharacters) &&
               !ConsistsOf({&c, 1}, " \t\r\n$.,{}<>|!+-")) {
      ForbidAssembly(statement.substr(at));
    }
  }
}

void CheckAssembly(std::string_view ptx) {
  std::string code;
  for (size_t at = 0; at < ptx.size(); ++at) {
    // LLVM expands other uses of $ before the assembler runs, and they could splice a name.
    if (ptx[at] == '$' && (at + 1 == ptx.size() || ptx[at + 1] < '0' || ptx[at + 1] > '9'))
      ForbidAssembly(ptx.substr(at, 2));
    if ((ptx[at] < ' ' && !ConsistsOf(ptx.substr(at, 1), kSpace)) || ptx[at] > '~')
      Forbidden("inline assembly must be printable ASCII");
  }
  for (size_t at = 0; at < ptx.size(); ++at) {
    if (ptx.substr(at, 2) == "//") at = std::min(ptx.find_first_of("\r\n", at), ptx.size());
    if (at < ptx.size()) code += ptx[at];
  }
  for (std::string_view rest = code; !rest.empty();) {
    const size_t end = rest.find(';');
    CheckPtxStatement(rest.substr(0, end));
    rest.remove_prefix(std::min(end, rest.size() - 1) + 1);
  }
}

// Names of files and functions reach the PTX text, where a line break would start an instruction.
void CheckEmittedName(std::string_view name) {
  Require(std::ranges::none_of(name, [](unsigned char c) { return c < ' '; }),
          "a name contains a control character");
}

// A declaration of an intrinsic or a system call would make it callable. A helper function's name
// starts with its Python module, and the dot keeps it from matching any external symbol of PTX.
void CheckFunction(const Token* function) {
  Require(function[2].kind == Token::Kind::kSymbol, "a function has no visibility or no name");
  const std::string name = Unescape(function[2]);
  const bool plain =
      function[1].text == "public"
          ? std::ranges::all_of(name,
                                [](char c) {
                                  return (c & 0x80) != 0 || ConsistsOf({&c, 1}, kNameCharacters);
                                })
          : function[1].text == "private" && name.find('.') != std::string::npos;
  if (!plain || name.starts_with("llvm.")) Forbidden("a function may not be named " + Quote(name));
}

// `token` has at least three tokens before it.
void CheckString(const Token* token) {
  const std::string text = Unescape(*token);
  const std::string_view key = token[-1].text == "=" ? token[-2].text : "";
  if (token[-1].text == "tt.elementwise_inline_asm") return CheckAssembly(text);
  if (key == "constraints") {
    if (!ConsistsOf(text, "=&,bcdfhlnqr0123456789 ")) ForbidAssembly(text);
  } else if (key == "symbol") {
    if (!text.starts_with("__nv_") || !ConsistsOf(text, kNameCharacters))
      Forbidden("the external function " + Quote(text) + " is not part of libdevice");
  } else if (key == "libname" || key == "libpath") {
    if (!text.empty()) Forbidden("the external library " + Quote(text) + " is not allowed");
  } else if (token[1].text == "(") {
    if (!Listed(kGenericOperations, text)) Forbidden(Quote(text) + " is not allowed in Triton IR");
  } else {
    Require(token[-1].text == "tt.print" || token[-3].text == "tt.assert",
            "a string is in an unexpected place");
  }
}

void CheckName(const Token& token) {
  const std::string_view name = token.text;
  const size_t dot = name.find('.');
  if (token.kind == Token::Kind::kWord &&
      (dot == std::string_view::npos || Listed(kDialects, name.substr(0, dot))))
    return;
  if (dot == std::string_view::npos && (name.starts_with("#loc") || name.starts_with("#loop_")))
    return;
  if (!Listed(kOtherNames, name)) Forbidden(Quote(name) + " is not allowed in Triton IR");
}

// Returns the token after the location. Without braces it can hold no operation and no attribute.
const Token* CheckLocation(const Token* location) {
  const Token* end = SkipBrackets(location + 1);
  for (const Token* token = location + 2; token < end; ++token) {
    Require(token->text != "{" && token->text != "<" && token->text != "=",
            "a location has metadata");
    if (token->kind == Token::Kind::kString) CheckEmittedName(Unescape(*token));
  }
  return end;
}

int LineOfOperation(const std::vector<Token>& tokens, const Token* inside) {
  for (const Token* token = inside + 1; !token->starts_line; ++token)
    if (StartsLocation(token)) return SourceLines(tokens).Of(token);
  return 0;
}

}  // namespace

std::optional<Problem> Screen(std::string_view text) {
  std::vector<Token> tokens;
  const Token* token = nullptr;
  try {
    tokens = Tokenize(text);
    for (token = tokens.data(); token->kind != Token::Kind::kEnd;) {
      if (StartsLocation(token)) {
        token = CheckLocation(token);
        continue;
      }
      if (token->text == "tt.func") CheckFunction(token);
      if (token->kind == Token::Kind::kSymbol) CheckEmittedName(Unescape(*token));
      if (token->kind == Token::Kind::kString) {
        Require(token - tokens.data() >= 3, "a string is in an unexpected place");
        CheckString(token);
      }
      if (token->kind == Token::Kind::kWord || token->kind == Token::Kind::kAlias ||
          token->kind == Token::Kind::kType)
        CheckName(*token);
      ++token;
    }
  } catch (Problem& problem) {
    if (token != nullptr) problem.line = LineOfOperation(tokens, token);
    return problem;
  }
  return std::nullopt;
}

}  // namespace warpsmith::ttir
