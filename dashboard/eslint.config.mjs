// tools/lint runs eslint with these rules, from the repository root, on every JavaScript and
// TypeScript file that is not exempt.
//
// typescript-eslint needs the compiler API of TypeScript 6, which TypeScript 7 does not have. So
// package.json installs version 6 as `typescript` and the version 7 compiler as `@typescript/native`.
import js from "@eslint/js";
import globals from "globals";
import typescript from "typescript-eslint";

export default [
  js.configs.recommended,
  ...typescript.configs.recommended,
  {
    languageOptions: { globals: { ...globals.browser, ...globals.node } },
    rules: {
      eqeqeq: ["error", "smart"],
      "@typescript-eslint/no-unused-vars": ["error", { argsIgnorePattern: "^_" }],
    },
  },
];
