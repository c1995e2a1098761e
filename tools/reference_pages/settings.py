"""Builds settings.md: the services' settings, environment variables and the model list's keys."""

import re

from .help_text import parse_help
from .page import Page, code, code_list, escape
from .programs import Programs
from .sources import DESCRIPTIONS, product_sources, read, read_toml

SERVICES = ("coordinator", "worker", "learner", "gateway", "puller", "clockd")
ENVIRONMENT = f"{DESCRIPTIONS}/environment.toml"
MODEL_LIST = f"{DESCRIPTIONS}/model_list.toml"
MODEL_LIST_READER = "common/serving/model_list.cc"
AGENT_LIST_READER = "common/serving/agent_list.cc"
REWARD_LIST_READER = "common/serving/reward_list.cc"
SETTING = re.compile(r"(.*?)(?:; default (.*?))?(?:; environment (\w+))?")
INTRODUCTION = """
Each service reads its defaults, the TOML file that `--config` names, environment variables and
flags, in increasing precedence. The setting `lease_ms` has the flag `--lease-ms`. `--print-config`
prints the effective values as TOML. `warpsmith up` reads `coordinator.toml`, `worker.toml`,
`learner.toml` and `gateway.toml` from its directory.
"""


def build(programs: Programs) -> Page:
    page = Page(
        "settings.md",
        "Settings",
        "The settings of every service, environment variables, and the keys of a model list",
        f"each service's `--help`, `{ENVIRONMENT}` and `{MODEL_LIST}`",
    )
    page.add(INTRODUCTION)
    variables: set[str] = set()
    for service in SERVICES:
        variables |= _add_service(page, service, programs)
    _add_environment(page, variables)
    _add_model_list(page)
    return page


def _add_service(page: Page, service: str, programs: Programs) -> set[str]:
    """Adds a service's section, and returns the environment variables of its settings."""
    program = f"warpsmith-{service}"
    text = parse_help(programs.help(program))
    rows = []
    for option in text.options:
        match = SETTING.fullmatch(option.description)
        if match and option.names not in ("--config", "--print-config"):
            description, default, variable = match.groups("")
            name = option.names.removeprefix("--").replace("-", "_")
            page.described(option.names, description, f"{program} --help")
            rows.append([code(name), code(default.strip("'")), code(variable), escape(description)])
    # A secret has an environment variable, but no flag and no key in the file.
    for variable, description in re.findall(r"Environment (\w+): (.*)", "\n".join(text.footer)):
        rows.append(["", "", code(variable), escape(description)])
    page.add(f"## {service}", f"`{program}` {text.summary}.")
    page.add_table(["Setting", "Default", "Environment", "Description"], rows)
    return {row[2].strip("`") for row in rows}


def _add_environment(page: Page, service_variables: set[str]) -> None:
    data = read_toml(ENVIRONMENT)
    in_code = {
        name
        for source in product_sources((".cc", ".h", ".py"))
        for name in re.findall(r'"(WARPSMITH_[A-Z_]+)"', source)
    }
    public, internal = data["public"], data["internal"]
    described = {*public, *internal, *data["macros"], *(service_variables & in_code)}
    page.compare("environment variable", in_code, described, ENVIRONMENT)
    page.add("## Environment variables", data["introduction"])
    page.add_table(
        ["Variable", "Description"],
        ([code(name), page.described(name, text, ENVIRONMENT)] for name, text in public.items()),
    )
    page.add(f"Warpsmith sets {code_list(internal)} for its own child processes.")


def _add_model_list(page: Page) -> None:
    data = read_toml(MODEL_LIST)
    page.add("## Model list", data["introduction"])
    for group in data["group"]:
        page.add(f"### {group['title']}")
        rows = [
            [code(key), entry.get("default", ""), page.described(key, entry["text"], MODEL_LIST)]
            for key, entry in group["keys"].items()
        ]
        page.add_table(["Key", "Default", "Description"], rows)
        page.add(group.get("note", ""))
    known = read(MODEL_LIST_READER).partition("kKnown = {")[2].partition("}")[0]
    known += read(AGENT_LIST_READER).partition("kAgentKeys = {")[2].partition("}")[0]
    known += read(REWARD_LIST_READER).partition("kRewardKeys = {")[2].partition("}")[0]
    described = {key for group in data["group"] for key in group["keys"]}
    page.compare("model list key", set(re.findall(r'"(\w+)"', known)), described, MODEL_LIST)
