"""The built-in tiny language model: its supervised data, tokenizer and supervised training."""
