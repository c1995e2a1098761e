"""slime's own rollout function plays an episode through warpsmith.slime.generate.

SGLang's real parser reads the tool calls, and a scripted server stands in for its router.
"""

import asyncio
from argparse import Namespace

from aiohttp import web
from scripted_model import SETTINGS, TASK, ScriptedModel, model_folder
from slime.rollout.sglang_rollout import GenerateState, generate_and_rm_group
from slime.utils.http_utils import init_http_client
from slime.utils.types import Sample

from warpsmith import Masked


def arguments(port):
    return Namespace(
        custom_generate_function_path="warpsmith.slime.generate",
        warpsmith=SETTINGS,
        hf_checkpoint=model_folder(),
        sglang_tool_call_parser="qwen",
        sglang_reasoning_parser="qwen3",
        sglang_router_ip="127.0.0.1",
        sglang_router_port=port,
        sglang_server_concurrency=4,
        sglang_dp_size=1,
        rollout_num_engines=1,
        rollout_temperature=1.0,
        rollout_top_p=1.0,
        rollout_top_k=-1,
        rollout_max_response_len=6000,
        rollout_stop=None,
        rollout_stop_token_ids=None,
        rollout_skip_special_tokens=False,
        use_distributed_post=False,
        use_rollout_routing_replay=False,
        partial_rollout=False,
        group_rm=False,
        ci_test=False,
    )


async def main():
    model, aborts = ScriptedModel(), [False, True]

    async def generate(request):
        body = await request.json()
        limit = body["sampling_params"]["max_new_tokens"]
        ids, log_probs, stopped = model.generate(body["input_ids"], limit)
        reason = "abort" if aborts and aborts.pop(0) else "stop" if stopped else "length"
        sampled = [[log_prob, token, None] for log_prob, token in zip(log_probs, ids, strict=True)]
        info = {"finish_reason": {"type": reason}, "output_token_logprobs": sampled}
        return web.json_response({"text": model.tokenizer.decode(ids), "meta_info": info})

    application = web.Application()
    application.router.add_post("/generate", generate)
    runner = web.AppRunner(application)
    await runner.setup()
    await web.TCPSite(runner, "127.0.0.1", 0).start()
    args = arguments(runner.addresses[0][1])
    init_http_client(args)

    async def play(sample, **sampling):
        model.exchanges.clear()
        parameters = GenerateState(args).sampling_params | sampling
        [played] = await generate_and_rm_group(args, [sample], parameters)
        return played

    aborted = await play(Sample(label=TASK))
    assert (aborted.status, aborted.tokens, aborted.reward) == (Sample.Status.ABORTED, [], None)
    sample = await play(aborted)
    start = len(sample.tokens) - sample.response_length
    prompt, response = sample.tokens[:start], sample.tokens[start:]
    model.check(prompt, response, sample.loss_mask, sample.rollout_log_probs, sample.reward)
    assert (sample.status, sample.remove_sample) == (Sample.Status.COMPLETED, False)
    assert sample.prompt + sample.response == model.tokenizer.decode(sample.tokens)

    short = await play(Sample(label=TASK), max_new_tokens=50)
    assert (short.status, short.loss_mask) == (Sample.Status.TRUNCATED, [1] * 50)
    assert short.reward == -0.9
    args.warpsmith = SETTINGS | {"reward": "correct ? candidate_joules : 0"}
    [error] = await asyncio.gather(play(Sample(label=TASK)), return_exceptions=True)
    assert isinstance(error, Masked), error
    assert len(model.exchanges) > len(model.replies), "a masked episode is played again"
    await runner.cleanup()
    print("slime played the episode")


asyncio.run(main())
