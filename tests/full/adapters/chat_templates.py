"""ChatFormat continues a sampled reply as the real chat templates of several models would."""

import json

from scripted_model import chat_template, model_folder
from transformers import AutoTokenizer

from warpsmith.episodes import Reply, ToolCall
from warpsmith.rollouts import ChatFormat, SampledReply

# A model ends a tool call with the first of its two tokens, and a plain reply with the second.
STOP_TOKENS = {
    "qwen3": ("<|im_end|>", "<|im_end|>"),
    "qwen2_5": ("<|im_end|>", "<|im_end|>"),
    "glm4moe": ("<|observation|>", "<|user|>"),
    "gptoss": ("<|call|>", "<|end|>"),
    "llama3_1": ("<|eot_id|>", "<|eot_id|>"),
}
PARAMETERS = {"type": "object", "properties": {"candidate": {"type": "string"}}}
TOOL = {"name": "verify", "description": "Tests it.", "parameters": PARAMETERS}
TOOLS = [{"type": "function", "function": TOOL}]
CALL = {"name": "verify", "arguments": {"candidate": "REPLY"}}

for name, stops in STOP_TOKENS.items():
    tokenizer = AutoTokenizer.from_pretrained(model_folder())
    tokenizer.chat_template = chat_template(name)
    tokenizer.add_tokens(list(stops), special_tokens=True)
    cases = [
        ("tool", {"content": "", "tool_calls": [{"type": "function", "function": CALL}]}, stops[0]),
        ("user", {"content": "REPLY"}, stops[1]),
    ]
    for role, assistant, stop in cases:
        following = [{"role": role, "content": "RESULT"}]
        conversation = [{"role": "user", "content": "TASK"}, {"role": "assistant", **assistant}]
        whole = tokenizer.apply_chat_template(
            conversation + following, tools=TOOLS, add_generation_prompt=True, tokenize=False
        )
        calls = [ToolCall("verify", json.dumps(CALL["arguments"]))] if role == "tool" else []
        sampled = SampledReply([tokenizer.convert_tokens_to_ids(stop)], None, Reply("", calls))
        ours = tokenizer.decode(ChatFormat(tokenizer).ids_after(sampled, following, TOOLS))
        expected = whole.partition("REPLY")[2].partition(stop)[2]
        assert "RESULT" in expected and ours == expected, (name, role, ours, expected)
print("the templates agree")
