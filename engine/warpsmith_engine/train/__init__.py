"""The training engine: LoRA updates of a causal language model, driven by the C++ learner.

    python -m warpsmith_engine.train --socket PATH --loss-library PATH
        [--ranks N] [--device auto|cpu|cuda|cuda:I,J] [--threads N]

Rank 0 creates the Unix socket when all ranks are ready. It serves HTTP with JSON bodies, one
request per connection and one at a time. Every field is required, and unknown fields are ignored.
`step` is the step count that the caller expects the engine to hold.

POST /load {base, dtype, lora_rank, lora_alpha, seed, context_tokens, checkpoint, weights_only,
            disk_folder, checkpoints_kept} -> {step, parameters, trainable_parameters}
    Loads the base model with an adapter from `seed`, or from `checkpoint` unless that is "".
    With `weights_only`, the optimizer and the step start fresh. `parameters` includes the adapter.
    A well-formed request drops the previous model, even if it then fails.

POST /update {step, settings: {learning_rate, epochs, clip_low, clip_high, importance_cap, kl,
              entropy, max_grad_norm, micro_batch_tokens, max_sampler_gap},
              samples: [{prompt, reply, log_probs, advantage, fresh}]}
          -> {step, loss, entropy, approx_kl, clip_fraction, reference_kl, sampler_gap,
              gradient_norm, tokens, micro_batch_tokens, skipped_updates}
    Makes one AdamW update per epoch with the loss of learner/loss/loss.h, and advances the step.
    Metrics are means over the epochs that were not skipped; a non-finite metric is reported as 0.
    `reference_kl` is 0 when `kl` is 0, which saves a forward pass. `gradient_norm` is measured
    before clipping, and `max_grad_norm` 0 disables clipping. `tokens` counts reply tokens.
    The returned `micro_batch_tokens` is the size that fit in memory; pass it to the next step.
    `sampler_gap` is the mean absolute difference between the sampler's and the engine's
    log-probabilities over fresh samples. A gap above `max_sampler_gap` is refused.

POST /log_probs {step, samples: [{prompt, reply}]} -> {log_probs: [[...]]}

POST /save {step, path} -> {}
    Writes adapter, Adam state and metadata to one safetensors file, atomically and durably.

POST /export {step, path} -> {}
    Creates a PEFT adapter folder atomically. A folder that is not empty is refused.

Errors are {"error": message}. The status is 400 for input that a retry cannot fix, 409 for a wrong
step or no loaded model, 507 for a full disk or memory, and 500 otherwise. A failed command either
leaves the state unchanged or unloads the model.
"""
