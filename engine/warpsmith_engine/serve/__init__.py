"""An embedded model server with vLLM's HTTP dialect, continuous batching and LoRA adapters.

    python -m warpsmith_engine.serve --model BASE --name NAME (--socket PATH | --listen HOST:PORT)

The server listens at once. The first request that needs the model imports PyTorch and loads it.
If loading fails, that request gets status 400 and the next one retries.

Routes:
    GET /health
        Returns 200 with an empty body, whether or not the model is loaded.
    GET /metrics
        Returns `vllm:prompt_tokens_total` and `vllm:generation_tokens_total` of finished replies,
        `vllm:num_requests_running` and `vllm:num_requests_waiting`, in Prometheus' format.
    GET /v1/models
        Lists NAME and the loaded adapters. With `?load`, it loads the model and adds max_model_len.
    POST /v1/chat/completions
        Samples one reply, without streaming. Reads `model` (NAME or an adapter; 404 if unknown),
        `messages`, `max_tokens` or `max_completion_tokens`, `temperature`, `top_p`, `top_k`,
        `min_p`, `seed`, `ignore_eos`, `logprobs`, `return_token_ids`, `chat_template_kwargs`,
        `tools` and `tool_choice`. Log-probabilities are the model's own, before temperature and
        truncation. `token_ids` includes a sampled end-of-sequence id. A client that disconnects
        frees its slot. With `return_weight_versions`, the choice has `weight_versions`: a span
        {version, start, end} for each `weight_version` under which tokens were sampled.
    POST /v1/load_lora_adapter {lora_name, lora_path}
        Reads a PEFT adapter folder completely. Returns 400 if the name is taken or the adapter is
        unusable, and 404 if the folder does not exist.
    POST /v1/unload_lora_adapter {lora_name}
        Forgets an adapter, or returns 404. Requests under way finish with it.
    POST /pause?mode=keep, POST /resume
        A pause freezes the requests under way, and new ones wait for the resume. Other modes are
        rejected. Requests with an adapter finish before a pause or a reload.
    POST /collective_rpc {method: "reload_weights", kwargs: {weights_path}}
        Replaces all weights with those of a model folder, or of BASE, and keeps no file open.
        Requests under way continue with the new weights and their old KV cache, whatever a pause's
        `clear_cache` says. Adapters stay loaded. Returns 400 and keeps the old weights unless the
        tensors are finite and match the model's in name and shape.
    POST /update_weight_version {new_version}, GET /weight_info
        Set and return `weight_version`, a label that starts as "default". A reload leaves it as is.

An error has the body {"error": {"message", "type", "param", "code"}}.

Limits:
    - Sampling defaults are neutral. Unlike vLLM, the server ignores those of
      generation_config.json.
    - Penalties, stop strings, logit biases, structured output and `n` above 1 are rejected.
    - Tools need a tokenizer with a `response_template`.
    - Only full and sliding-window attention through transformers' attention interface is served.
    - Adapters may change linear layers only, so not the fused experts of a mixture of experts.
    - The KV cache is not paged: it takes the batch size times the longest sequence. Running out
      of memory fails the whole batch with status 500; `--max-batch` bounds the batch size.
    - There is no prefix cache, and a prompt is prefilled in one step.
    - A reload keeps BASE's configuration and tokenizer, and needs host memory for one more copy of
      the model. A restarted server has BASE's weights again.
    - The CUDA path has never run.
    - There is no authentication, and `lora_path` and `weights_path` may name any folder that the
      server can read.
"""
