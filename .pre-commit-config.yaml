# `pre-commit install` runs the checks that need no build before each commit. tools/setup installs their programs.
repos:
  - repo: local
    hooks:
      - id: format
        name: C++ formatting
        entry: tools/format --check
        language: system
        types: [c++]
        pass_filenames: false
      - id: lint
        name: ruff, shellcheck and eslint
        entry: tools/lint --only ruff --only shellcheck --only eslint
        language: system
        require_serial: true
      - id: layout
        name: include rules and file sizes
        entry: python3 tests/tidy/tidy.py
        language: system
        pass_filenames: false
